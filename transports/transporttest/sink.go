package transporttest

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/semel-go/semel/handler"
)

var _ handler.Sink = (*Sink)(nil)

// ErrRefused is a generic error to pass to [Sink.Refuse].
var ErrRefused = errors.New("sink refuses deliveries")

var errIncomplete = errors.New("delivery is not complete")

// SinkConfig configures a [Sink]. With the zero value, the sink accepts every delivery and queues
// it for the test to handle.
type SinkConfig struct {
	// Settle makes the sink settle each delivery (report it as committed) before Deliver returns.
	Settle bool

	// Limit is the number of unfinished deliveries at which Deliver blocks, simulating a consumer
	// that is at capacity. Zero means no limit.
	Limit int

	// Deadline is the timeout for each of the sink's waiting methods. Defaults to one minute.
	Deadline time.Duration
}

// Sink is a [handler.Sink] that a test controls. It queues deliveries until the
// test takes them with [Sink.Next] and settles or returns them. It is safe for
// concurrent use.
type Sink struct {
	config SinkConfig

	// mu guards the fields below.
	mu      sync.Mutex
	arrived []*handler.Message

	// waiting holds the deliveries that the test has not taken yet.
	waiting []*handler.Delivery

	// inFlight holds the deliveries that are neither settled nor returned.
	inFlight map[*handler.Delivery]bool

	// blocked counts the calls of Deliver that wait for room.
	blocked int

	// active counts the calls of Deliver in progress.
	active int

	// refuse is the error that was passed to Refuse, or nil.
	refuse error

	// refused is set once a call of Deliver has returned that error.
	refused bool

	// over is set once Run has returned.
	over bool

	// faults lists the source's violations of the contract.
	faults []string

	// notify closes and replaces changed, to announce a change of these fields. The channel works like a
	// sync.Cond, but a goroutine can wait for it in a select, together with a deadline.
	changed chan struct{}
}

// NewSink returns a sink.
func NewSink(config SinkConfig) *Sink {
	if config.Deadline == 0 {
		config.Deadline = defaultDeadline
	}
	return &Sink{config: config, inFlight: map[*handler.Delivery]bool{}, changed: make(chan struct{})}
}

// Deliver implements [handler.Sink]. It blocks while [SinkConfig.Limit] is
// reached. It returns an error if d is incomplete, ctx ends, or [Sink.Refuse]
// is in effect.
func (s *Sink) Deliver(ctx context.Context, d *handler.Delivery) error {
	s.update(func() {
		s.active++
		if s.over {
			s.faults = append(s.faults, "Deliver was called after Run had returned")
		}
	})
	defer s.update(func() { s.active-- })
	if isIncomplete(d) {
		s.update(func() { s.faults = append(s.faults, "a delivery lacks its Message, Settled or Returned") })
		return errIncomplete
	}

	if err := s.admit(ctx, d); err != nil {
		return err
	}
	if s.config.Settle {
		d.Settled()
	}
	return nil
}

func isIncomplete(d *handler.Delivery) bool {
	return d == nil || d.Message == nil || d.Settled == nil || d.Returned == nil
}

// admit waits until the sink is below its limit, then accepts d.
func (s *Sink) admit(ctx context.Context, d *handler.Delivery) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	for first := true; ; first = false {
		switch {
		case s.refuse != nil:
			s.refused = true
			return s.refuse
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case s.config.Limit == 0 || len(s.inFlight) < s.config.Limit:
			s.track(d)
			s.arrived = append(s.arrived, d.Message)
			if !s.config.Settle {
				s.waiting = append(s.waiting, d)
			}
			s.notify()
			return nil
		}

		// The sink is full. Wake AwaitBlocked, but only in the first round: otherwise two blocked calls
		// would wake each other without end.
		s.blocked++
		if first {
			s.notify()
		}
		changed := s.changed
		s.mu.Unlock()
		select {
		case <-changed:
		case <-ctx.Done():
		}
		s.mu.Lock()
		s.blocked--
	}
}

// track counts d as in flight until it is settled or returned. Only the first
// such call reaches the source, as the contract requires.
func (s *Sink) track(d *handler.Delivery) {
	s.inFlight[d] = true
	settled, returned := d.Settled, d.Returned
	first := func() (ok bool) {
		s.update(func() {
			ok = s.inFlight[d]
			delete(s.inFlight, d)
		})
		return ok
	}
	d.Settled = func() {
		if first() {
			settled()
		}
	}
	d.Returned = func(err error) {
		if first() {
			returned(err)
		}
	}
}

// Next returns the oldest queued delivery. If none arrives within
// [SinkConfig.Deadline], it fails the test. The caller must settle or return
// the delivery.
func (s *Sink) Next(t testing.TB) *handler.Delivery {
	t.Helper()
	return s.next(t, nil)
}

// next is like Next, but also fails if ended is closed and no delivery is
// queued.
func (s *Sink) next(t testing.TB, ended <-chan struct{}) *handler.Delivery {
	t.Helper()
	var d *handler.Delivery
	s.await(t, "a delivery", ended, func() bool {
		if len(s.waiting) == 0 {
			return false
		}
		d, s.waiting = s.waiting[0], s.waiting[1:]
		return true
	})
	return d
}

// AwaitBlocked waits until a call of Deliver blocks because the limit is
// reached.
func (s *Sink) AwaitBlocked(t testing.TB) {
	t.Helper()
	s.await(t, "a delivery above the limit", nil, func() bool { return s.blocked > 0 })
}

func (s *Sink) awaitRefusal(t testing.TB) {
	t.Helper()
	s.await(t, "a delivery to refuse", nil, func() bool { return s.refused })
}

func (s *Sink) isBlocked() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.blocked > 0
}

func (s *Sink) hasWaiting() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.waiting) > 0
}

// RequireQuiet fails the test if a delivery is queued or arrives within 300 ms.
func (s *Sink) RequireQuiet(t testing.TB) {
	t.Helper()
	over := time.NewTimer(quiet)
	defer over.Stop()
	for {
		s.mu.Lock()
		changed := s.changed
		if len(s.waiting) > 0 {
			id := s.waiting[0].Message.ID
			s.mu.Unlock()
			t.Fatalf("unexpected delivery of message %.255q", id)
		}
		s.mu.Unlock()
		select {
		case <-changed:
		case <-over.C:
			return
		}
	}
}

// Refuse makes every call of Deliver fail with err, including blocked calls.
// Refuse(nil) accepts deliveries again.
func (s *Sink) Refuse(err error) {
	s.update(func() { s.refuse = err })
}

// ReturnAll calls Returned on every delivery in flight and empties the queue.
func (s *Sink) ReturnAll(err error) {
	s.mu.Lock()
	var all []*handler.Delivery
	for d := range s.inFlight {
		all = append(all, d)
	}
	s.waiting = nil
	s.mu.Unlock()
	for _, d := range all {
		d.Returned(err)
	}
}

// Arrived returns the messages of all deliveries so far, in order of arrival.
func (s *Sink) Arrived() []*handler.Message {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.arrived)
}

// Out returns how many deliveries are neither settled nor returned.
func (s *Sink) Out() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.inFlight)
}

// RunReturned tells the sink that its source's Run has returned. Any current or
// later call of Deliver is then a contract violation.
func (s *Sink) RunReturned() {
	s.update(func() {
		s.over = true
		if s.active > 0 {
			s.faults = append(s.faults, "Run returned while it called Deliver")
		}
	})
}

// RequireNoFault fails the test if the source broke the contract in a way that
// a sink can see.
func (s *Sink) RequireNoFault(t testing.TB) {
	t.Helper()
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, fault := range s.faults {
		t.Errorf("the source broke its contract: %s", fault)
	}
}

// await waits until ok reports true. It calls ok with the mutex held. It fails the test at the deadline, or
// when ended is closed, which means that the source's Run has returned. ended may be nil.
func (s *Sink) await(t testing.TB, what string, ended <-chan struct{}, ok func() bool) {
	t.Helper()
	deadline := time.NewTimer(s.config.Deadline)
	defer deadline.Stop()
	for {
		s.mu.Lock()
		done, changed, arrived := ok(), s.changed, len(s.arrived)
		s.mu.Unlock()
		if done {
			return
		}
		select {
		case <-changed:
		case <-ended:
			t.Fatalf("waited for %s, and Run returned; %d messages arrived before", what, arrived)
		case <-deadline.C:
			t.Fatalf("waited %s for %s; %d messages arrived before", s.config.Deadline, what, arrived)
		}
	}
}

// update runs change with the mutex held, and wakes all waiting goroutines.
func (s *Sink) update(change func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	change()
	s.notify()
}

// notify wakes all waiting goroutines. Callers hold s.mu.
func (s *Sink) notify() {
	close(s.changed)
	s.changed = make(chan struct{})
}
