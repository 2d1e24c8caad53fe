package memory

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/control"
	"github.com/semel-go/semel/internal/jitter"
	"github.com/semel-go/semel/internal/msgrow"
)

var (
	_ handler.Source        = (*Source)(nil)
	_ handler.Pauser        = (*Source)(nil)
	_ handler.OrderedSource = (*Source)(nil)
)

// ErrAborted is returned by [Source.Run] when [Source.Abort] ended it.
var ErrAborted = errors.New("source was aborted")

// Bounds of the delay after the sink refuses a message.
const (
	refusalBase = 10 * time.Millisecond
	refusalMax  = time.Second
)

// description holds the source's facts for an inbox and a semel.Service. The alias keeps the field unexported.
type description = control.InMemory

// Source is one consumer of a [Queue]. Create one with [NewSource]. It is safe
// for concurrent use.
type Source struct {
	description

	queue *Queue

	// paused and run are guarded by queue.mu. run is nil unless Run is in
	// progress.
	paused bool
	run    *run
}

// run is one call of [Source.Run].
type run struct {
	queue *Queue

	// inFlight holds the deliveries that are neither settled nor returned.
	// queue.mu guards it.
	inFlight map[*handler.Delivery]*entry

	// Source.Abort closes aborted, which is also the Revoked channel of each delivery. It then calls abort,
	// which ends the run's context.
	aborted chan struct{}
	abort   context.CancelCauseFunc
}

// NewSource returns a source of queue's messages.
func NewSource(queue *Queue) *Source {
	address := func() []string { return []string{fmt.Sprintf("%p", queue)} }
	place := control.Place{Name: fmt.Sprintf("queue %q", queue.name), Brokers: address}
	s := &Source{queue: queue}
	s.description = description{Description: control.Describe(s, control.Facts{Places: []control.Place{place}})}
	return s
}

// Run delivers messages to sink until ctx ends. It then waits until all
// deliveries are settled or returned, and returns nil. Run may be called again
// after it returns. A concurrent call returns an error.
//
// If sink refuses a message, Run requeues it and retries after a short delay.
func (s *Source) Run(ctx context.Context, sink handler.Sink) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	r := &run{queue: s.queue, inFlight: map[*handler.Delivery]*entry{}, aborted: make(chan struct{}), abort: cancel}
	if !s.start(r) {
		return fmt.Errorf("run a source of queue %q: source is already running: create one source for each Run", s.queue.name)
	}
	defer s.stop()

	refusals := jitter.New(refusalBase, refusalMax)
	for {
		d := s.take(ctx, r)
		if d == nil {
			return r.wait()
		}
		if err := sink.Deliver(ctx, d); err == nil {
			refusals.Reset()
			continue
		}
		// The sink has refused d. That is no delivery, so it does not mark the message as redelivered.
		r.end(d, func(e *entry) { s.queue.requeue(e) })
		select {
		case <-time.After(refusals.NextBackOff()):
		case <-ctx.Done():
		}
	}
}

// Pause stops the source from taking messages. One that it has taken already
// may still be delivered.
func (s *Source) Pause() {
	s.queue.mu.Lock()
	defer s.queue.mu.Unlock()
	s.paused = true
	s.queue.notify() // another source may be next
}

// Resume ends a [Source.Pause].
func (s *Source) Resume() {
	s.queue.mu.Lock()
	defer s.queue.mu.Unlock()
	s.paused = false
	s.queue.notify()
}

// Abort simulates a crash, for tests. It requeues the deliveries in flight and
// closes their Revoked channel. Later calls of Settled and Returned have no
// effect, and Run returns [ErrAborted] without waiting. Abort does nothing
// unless Run is in progress.
func (s *Source) Abort() {
	s.queue.mu.Lock()
	defer s.queue.mu.Unlock()
	r := s.run
	if r == nil {
		return
	}
	select {
	case <-r.aborted:
		return
	default:
	}
	for _, e := range r.inFlight {
		e.delivered = true
		s.queue.requeue(e)
	}
	clear(r.inFlight)
	close(r.aborted)
	r.abort(ErrAborted)
	s.queue.notify()
}

// KeepsOrder implements [handler.OrderedSource] and returns nil. While a
// message is in flight, no other source receives messages with its key.
func (s *Source) KeepsOrder() error { return nil }

func (s *Source) start(r *run) bool {
	s.queue.mu.Lock()
	defer s.queue.mu.Unlock()
	if s.run != nil {
		return false
	}
	s.run = r
	return true
}

func (s *Source) stop() {
	s.queue.mu.Lock()
	defer s.queue.mu.Unlock()
	s.run = nil
}

// take waits for the next delivery, or returns nil when ctx ends. Sources take
// turns, because otherwise one idle source would get nearly every message.
func (s *Source) take(ctx context.Context, r *run) *handler.Delivery {
	q := s.queue
	q.mu.Lock()
	defer q.mu.Unlock()
	q.waiters = append(q.waiters, s)
	defer s.stopWaiting()
	for {
		if ctx.Err() != nil {
			return nil
		}
		if i := q.next(s); i >= 0 {
			e := q.ready[i]
			if i == 0 {
				q.ready[0] = nil // release the entry for garbage collection
				q.ready = q.ready[1:]
			} else {
				q.ready = slices.Delete(q.ready, i, i+1)
			}
			return r.delivery(e)
		}
		changed := q.change()
		q.mu.Unlock()
		select {
		case <-changed:
		case <-ctx.Done():
		}
		q.mu.Lock()
	}
}

// stopWaiting passes the turn to the next source. Callers hold queue.mu.
func (s *Source) stopWaiting() {
	q := s.queue
	q.waiters = slices.DeleteFunc(q.waiters, func(other *Source) bool { return other == s })
	if len(q.ready) > 0 {
		q.notify()
	}
}

// delivery records e as in flight and returns its delivery. Callers hold the
// queue's mutex.
func (r *run) delivery(e *entry) *handler.Delivery {
	d := &handler.Delivery{Message: new(msgrow.Copy(e.message)), Revoked: r.aborted}
	d.Message.Origin.Redelivered = e.delivered
	d.Settled = func() {
		r.end(d, func(e *entry) {
			r.queue.unsettled--
			r.queue.releaseKey(e, false) // false: the message was not returned to the queue
		})
	}
	d.Returned = func(error) {
		r.end(d, func(e *entry) {
			e.delivered = true
			r.queue.requeue(e)
		})
	}
	r.inFlight[d] = e
	r.queue.acquireKey(e, r)
	return d
}

// end removes d from the deliveries in flight and calls apply with its entry.
// It does nothing if d has already ended or was aborted.
func (r *run) end(d *handler.Delivery, apply func(*entry)) {
	r.queue.mu.Lock()
	defer r.queue.mu.Unlock()
	e, ok := r.inFlight[d]
	if !ok {
		return
	}
	delete(r.inFlight, d)
	apply(e)
	r.queue.notify()
}

// wait blocks until no delivery is in flight. It returns ErrAborted if the run was aborted.
func (r *run) wait() error {
	for {
		r.queue.mu.Lock()
		inFlight, changed := len(r.inFlight), r.queue.change()
		r.queue.mu.Unlock()
		select {
		case <-r.aborted:
			return ErrAborted
		default:
		}
		if inFlight == 0 {
			return nil
		}
		<-changed
	}
}
