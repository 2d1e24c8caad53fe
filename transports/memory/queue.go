package memory

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/msgrow"
)

var _ handler.OrderedPublisher = (*Queue)(nil)

// errNoMessage is returned by [Queue.Publish] in place of a nil message.
var errNoMessage = errors.New("message is nil")

// Queue is an in-memory message queue and a [handler.Publisher]. Create one
// with [NewQueue]. It is safe for concurrent use.
type Queue struct {
	name string

	// prefix starts the Origin.Position of every message. It is unique, so queues
	// with the same name never share positions.
	prefix string

	// mu guards the fields below and those of every source's run.
	mu sync.Mutex

	// ready holds the messages to deliver, sorted by offset.
	ready []*entry

	// waiters holds the sources that wait for a message, the longest wait first.
	waiters []*Source

	// keys has an entry for each key with a delivery in flight.
	keys map[string]*keyState

	// published counts the messages published so far. It is also the next offset.
	published int64

	// unsettled counts the messages that are ready or in flight. A message is settled, and leaves the queue,
	// when the consumer has committed its outcome.
	unsettled int

	// changed is closed at the next change. It is nil while no goroutine waits.
	changed chan struct{}
}

// entry is a published message in its queue.
type entry struct {
	offset  int64
	message *handler.Message

	// delivered is set if the next delivery is a redelivery.
	delivered bool
}

// keyState tracks the deliveries in flight for one key. It is guarded by the
// queue's mutex.
type keyState struct {
	// run is the only call of Source.Run that may receive the key's messages. count is the number of its
	// deliveries in flight with that key.
	run   *run
	count int

	// returned is set once one of those deliveries was requeued. The key then gets no delivery until count
	// is zero, so that its redeliveries stay in order.
	returned bool
}

// NewQueue returns an empty queue. Its name is the topic of its messages.
func NewQueue(name string) *Queue {
	return &Queue{name: name, prefix: name + "/" + rand.Text() + "/", keys: map[string]*keyState{}}
}

// KeepsOrder implements [handler.OrderedPublisher].
func (q *Queue) KeepsOrder() bool { return true }

// Publish appends copies of msgs to the queue. As with a broker, fields are
// also written as headers, and headers fill empty fields. A nil message fails
// permanently. If ctx has ended, the other messages fail with its cause.
//
// A message's Origin.Time is kept as its broker time, so that a test can send
// an old message. It defaults to the current time.
func (q *Queue) Publish(ctx context.Context, msgs []*handler.Message) []error {
	results := make([]error, len(msgs))
	entries := make([]*entry, 0, len(msgs))
	for i, msg := range msgs {
		switch {
		case msg == nil:
			results[i] = handler.Permanent(fmt.Errorf("publish to queue %q: %w", q.name, errNoMessage))
		case ctx.Err() != nil:
			results[i] = fmt.Errorf("publish message %.255q to queue %q: %w", msg.ID, q.name, context.Cause(ctx))
		default:
			entries = append(entries, &entry{message: sent(msg)})
		}
	}

	q.mu.Lock()
	defer q.mu.Unlock()
	for _, e := range entries {
		e.offset = q.published
		e.message.Origin = handler.Origin{
			Transport: "memory",
			Topic:     q.name,
			Offset:    e.offset,
			Position:  q.prefix + strconv.FormatInt(e.offset, 10),
			Time:      e.message.Origin.Time,
		}
		q.published++
	}
	q.unsettled += len(entries)
	q.ready = append(q.ready, entries...)
	q.notify()
	return results
}

// Wait blocks until every message that was published is settled, or until ctx
// ends.
func (q *Queue) Wait(ctx context.Context) error {
	for {
		q.mu.Lock()
		unsettled, changed := q.unsettled, q.change()
		q.mu.Unlock()
		if unsettled == 0 {
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return fmt.Errorf("wait for queue %q: %d messages are not finished: %w", q.name, unsettled, context.Cause(ctx))
		}
	}
}

// next returns the index in q.ready of the next message for s. It returns -1 if
// there is none, if s is paused, or if a source that has waited longer can take a message. s must be in
// q.waiters. Callers hold q.mu.
func (q *Queue) next(s *Source) int {
	for _, other := range q.waiters {
		if other.paused {
			continue
		}
		i := slices.IndexFunc(q.ready, func(e *entry) bool { return q.deliverable(e, other.run) })
		switch {
		case other == s:
			return i
		case i >= 0:
			return -1
		}
	}
	return -1
}

// deliverable reports whether r can receive e without breaking the order of its
// key. Callers hold q.mu.
func (q *Queue) deliverable(e *entry, r *run) bool {
	state := q.keys[string(e.message.Key)]
	return state == nil || state.run == r && !state.returned
}

// acquireKey records that r has e in flight. Callers hold q.mu.
func (q *Queue) acquireKey(e *entry, r *run) {
	key := e.message.Key
	if len(key) == 0 {
		return
	}
	state := q.keys[string(key)]
	if state == nil {
		state = &keyState{run: r}
		q.keys[string(key)] = state
	}
	state.count++
}

// releaseKey records that e is no longer in flight. Callers hold q.mu.
func (q *Queue) releaseKey(e *entry, returned bool) {
	key := e.message.Key
	state := q.keys[string(key)]
	if state == nil {
		return
	}
	state.returned = state.returned || returned
	state.count--
	if state.count == 0 {
		delete(q.keys, string(key))
	}
}

// requeue restores e to its position in q.ready. Callers hold q.mu.
func (q *Queue) requeue(e *entry) {
	q.releaseKey(e, true)
	i, _ := slices.BinarySearchFunc(q.ready, e, func(a, b *entry) int { return cmp.Compare(a.offset, b.offset) })
	q.ready = slices.Insert(q.ready, i, e)
}

// change returns a channel that is closed at the next change. Callers hold q.mu.
func (q *Queue) change() <-chan struct{} {
	if q.changed == nil {
		q.changed = make(chan struct{})
	}
	return q.changed
}

// notify wakes all waiting goroutines. Callers hold q.mu.
func (q *Queue) notify() {
	if q.changed != nil {
		close(q.changed)
		q.changed = nil
	}
}

// sent returns msg as a broker would have received it.
func sent(msg *handler.Message) *handler.Message {
	c := new(msgrow.Copy(msg))
	c.Headers = c.WriteHeaders()
	c.Envelope = nil // a broker does not carry it
	c.ReadHeaders()
	if c.Origin.Time.IsZero() {
		c.Origin.Time = time.Now()
	}
	return c
}
