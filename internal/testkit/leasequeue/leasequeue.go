// Package leasequeue is a broker in memory that leases its messages, with optional limits like
// those of SQS and JetStream. Its types are safe for concurrent use.
package leasequeue

import (
	"bytes"
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/semel-go/semel/handler"
)

var (
	errCut      = errors.New("connection is cut")
	errExpired  = errors.New("lease has expired")
	errTooLarge = errors.New("payload is too large")
)

// Config has the limits of a queue. Only Lease is required.
type Config struct {
	// Lease is how long a receive or a renewal hides a message.
	Lease time.Duration

	// Batch limits the messages of one poll. Defaults to 1.
	Batch int

	// MaxLeased limits the leased messages of all clients together.
	MaxLeased int

	// MaxPayload limits the bytes of a payload.
	MaxPayload int

	// FIFO makes a poll skip the keys that have a leased message.
	FIFO bool

	// DeduplicateBy makes the queue drop a message for which it returns an earlier result.
	DeduplicateBy func(*handler.Message) string

	// CopyEvery makes the queue store one of so many messages twice, beginning with the first.
	// The copy becomes visible after CopyDelay.
	CopyEvery int
	CopyDelay time.Duration

	// TrimHeaders removes the outer white space of header values.
	TrimHeaders bool
}

// Queue is a [handler.Publisher] that keeps its messages until a [Client] deletes them.
type Queue struct {
	config Config

	mu        sync.Mutex // guards the fields below
	entries   []*entry
	seen      map[string]bool
	published int
	receives  int
}

type entry struct {
	msg       handler.Message
	receipt   string // receipt is empty before the first receive.
	visibleAt time.Time
}

func (e *entry) isLeased(now time.Time) bool { return e.receipt != "" && e.visibleAt.After(now) }

// New returns an empty queue.
func New(config Config) *Queue { return &Queue{config: config, seen: map[string]bool{}} }

// Publish implements [handler.Publisher].
func (q *Queue) Publish(_ context.Context, msgs []*handler.Message) []error {
	q.mu.Lock()
	defer q.mu.Unlock()
	results := make([]error, len(msgs))
	for i, msg := range msgs {
		results[i] = q.store(*msg)
	}
	return results
}

func (q *Queue) store(msg handler.Message) error {
	if q.config.MaxPayload > 0 && len(msg.Payload) > q.config.MaxPayload {
		return handler.Permanent(errTooLarge)
	}
	if q.config.DeduplicateBy != nil {
		id := q.config.DeduplicateBy(&msg)
		if q.seen[id] {
			return nil
		}
		q.seen[id] = true
	}
	msg.Headers = slices.Clone(msg.Headers)
	if q.config.TrimHeaders {
		for i, h := range msg.Headers {
			msg.Headers[i].Value = bytes.TrimSpace(h.Value)
		}
	}
	msg.Origin = handler.Origin{Transport: "leasequeue", Topic: "payments", Position: strconv.Itoa(q.published)}
	q.entries = append(q.entries, &entry{msg: msg})
	if q.config.CopyEvery > 0 && q.published%q.config.CopyEvery == 0 {
		q.entries = append(q.entries, &entry{msg: msg, visibleAt: time.Now().Add(q.config.CopyDelay)})
	}
	q.published++
	return nil
}

// Receives returns how often the queue has leased a message.
func (q *Queue) Receives() int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.receives
}

// Received is a leased message.
type Received struct {
	Message *handler.Message
	Receipt string
}

// lease leases up to limit visible messages, the oldest first.
func (q *Queue) lease(limit int) (batch []Received) {
	q.mu.Lock()
	defer q.mu.Unlock()
	now, leased, blocked := time.Now(), 0, map[string]bool{}
	for _, e := range q.entries {
		if e.isLeased(now) {
			leased++
			blocked[string(e.msg.Key)] = q.config.FIFO
		}
	}
	if q.config.MaxLeased > 0 {
		limit = min(limit, q.config.MaxLeased-leased)
	}
	for _, e := range q.entries {
		if len(batch) == limit || e.visibleAt.After(now) || blocked[string(e.msg.Key)] {
			continue
		}
		msg := e.msg
		msg.Origin.Redelivered = e.receipt != ""
		q.receives++
		e.receipt, e.visibleAt = strconv.Itoa(q.receives), now.Add(q.config.Lease)
		batch = append(batch, Received{Message: &msg, Receipt: e.receipt})
	}
	return batch
}

// Client is the connection of one consumer.
type Client struct {
	queue *Queue
	isCut atomic.Bool
}

// Connect returns a new client.
func (q *Queue) Connect() *Client { return &Client{queue: q} }

// Cut ends the connection. Its leases last until they expire.
func (c *Client) Cut() { c.isCut.Store(true) }

// PollDelay returns a short wait between polls. It is random, so that no client always comes first.
func PollDelay() time.Duration { return time.Millisecond + rand.N(10*time.Millisecond) }

// Poll leases a batch, which may be empty.
func (c *Client) Poll() []Received {
	if c.isCut.Load() {
		return nil
	}
	return c.queue.lease(max(c.queue.config.Batch, 1))
}

// Receive leases one message. If there is none, it returns nil after a short wait.
func (c *Client) Receive(ctx context.Context) (msg *handler.Message, receipt string, err error) {
	if err := c.check(ctx); err != nil {
		return nil, "", err
	}
	if batch := c.queue.lease(1); len(batch) > 0 {
		return batch[0].Message, batch[0].Receipt, nil
	}
	time.Sleep(PollDelay())
	return nil, "", nil
}

// Renew starts the lease again.
func (c *Client) Renew(ctx context.Context, receipt string) error {
	return c.change(ctx, receipt, func(q *Queue, i int) { q.entries[i].visibleAt = time.Now().Add(q.config.Lease) })
}

// Release ends the lease.
func (c *Client) Release(ctx context.Context, receipt string) error {
	return c.change(ctx, receipt, func(q *Queue, i int) { q.entries[i].visibleAt = time.Time{} })
}

// Delete removes the message.
func (c *Client) Delete(ctx context.Context, receipt string) error {
	return c.change(ctx, receipt, func(q *Queue, i int) { q.entries = slices.Delete(q.entries, i, i+1) })
}

// Count returns the number of messages that are not deleted.
func (c *Client) Count(ctx context.Context) (int64, error) {
	c.queue.mu.Lock()
	defer c.queue.mu.Unlock()
	return int64(len(c.queue.entries)), c.check(ctx)
}

// change calls apply with the index of a leased message, under the queue's mutex.
func (c *Client) change(ctx context.Context, receipt string, apply func(q *Queue, i int)) error {
	if err := c.check(ctx); err != nil {
		return err
	}
	q := c.queue
	q.mu.Lock()
	defer q.mu.Unlock()
	i := slices.IndexFunc(q.entries, func(e *entry) bool { return e.receipt == receipt && e.isLeased(time.Now()) })
	if i < 0 {
		return errExpired
	}
	apply(q, i)
	return nil
}

func (c *Client) check(ctx context.Context) error {
	if c.isCut.Load() {
		return errCut
	}
	return ctx.Err()
}
