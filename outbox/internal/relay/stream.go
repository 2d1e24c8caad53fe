package relay

import (
	"log/slog"
	"slices"
	"time"

	"github.com/cenkalti/backoff/v4"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/internal/jitter"
	"github.com/semel-go/semel/outbox/internal/blame"
	"github.com/semel-go/semel/outbox/internal/blocked"
)

// searchStep is how many suspects fail in a row before their stream backs off.
const searchStep = 32

// stream is the queue of one aggregate type, and the health of its destination. A slow
// topic delays only its own stream.
type stream struct {
	kind    string
	queue   []*event
	running bool // running is set while a goroutine of the sender serves the stream.

	// An unordered publisher needs these fields.
	inFlight map[blocked.Aggregate]bool // inFlight has the aggregates with an unanswered event.
	changed  signal                     // changed announces new events and finished attempts.

	breaker      *breaker.Breaker
	backoff      *backoff.ExponentialBackOff
	backoffUntil time.Time

	// After a failure that may be an outage, the stream searches: it tries other
	// aggregates, so that the judge can compare their results.
	judge     blame.Judge
	searching bool
	searched  int       // searched counts the suspects' failures since the last backoff or confirmation.
	nextTrial time.Time // nextTrial is the earliest time for a single trial of a suspect.

	undecoded       int // undecoded counts the aggregates without a key since the last confirmation.
	undecodedLogged time.Time
}

func (s *stream) backsOff(now time.Time) bool { return now.Before(s.backoffUntil) }

// confirm notes a confirmed attempt, which shows that the destination works.
func (s *stream) confirm(h *blame.History, ticket int64) {
	s.judge.Confirm(h, ticket)
	s.undecoded, s.searched = 0, 0
}

// takeFront takes up to n events from the front of the queue. An event for which alone
// reports true gets a batch of its own.
func (s *stream) takeFront(n int, alone func(*event) bool) []*event {
	n = min(n, len(s.queue))
	if i := slices.IndexFunc(s.queue[:n], alone); i >= 0 {
		n = max(i, 1)
	}
	batch := slices.Clone(s.queue[:n])
	for _, e := range batch {
		e.ticket = s.judge.Ticket()
	}
	s.setQueue(s.queue[n:])
	return batch
}

// takeFree takes the first event of each aggregate that has none in flight, until window
// events are in flight.
func (s *stream) takeFree(window int) (taken []*event) {
	if s.judge.InOutage() {
		window = min(window, searchStep)
	}
	left := s.queue[:0]
	for _, e := range s.queue {
		if s.inFlight[e.aggregate] || len(s.inFlight) >= window {
			left = append(left, e)
			continue
		}
		s.inFlight[e.aggregate] = true
		e.ticket = s.judge.Ticket()
		taken = append(taken, e)
	}
	clear(s.queue[len(left):])
	s.setQueue(left)
	return taken
}

func (s *stream) setQueue(left []*event) {
	s.queue = left
	if len(left) == 0 {
		s.queue = nil // The backing array would keep the payloads in memory.
	}
}

// streams is the streams of all aggregate types that a run has met.
type streams struct {
	byKind   map[string]*stream
	capacity int // capacity is the length of a full queue. It never changes.
	log      *slog.Logger
}

func newStreams(capacity int, log *slog.Logger) streams {
	return streams{byKind: make(map[string]*stream), capacity: capacity, log: log}
}

// of returns the stream of an aggregate type, and creates it if necessary.
func (ss *streams) of(kind string) *stream {
	s := ss.byKind[kind]
	if s == nil {
		s = &stream{
			kind:     kind,
			inFlight: make(map[blocked.Aggregate]bool),
			changed:  newSignal(),
			breaker:  newBreaker(kind, ss.log),
			backoff:  jitter.New(50*time.Millisecond, time.Second),
		}
		ss.byKind[kind] = s
	}
	return s
}

// isHalfEmpty reports whether a queue has enough room to be worth a read of its own.
func (ss *streams) isHalfEmpty(s *stream) bool { return len(s.queue) <= ss.capacity/2 }

func (ss *streams) running() (n int) {
	for _, s := range ss.byKind {
		if s.running {
			n++
		}
	}
	return n
}
