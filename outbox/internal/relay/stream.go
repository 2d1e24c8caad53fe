package relay

import (
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/cenkalti/backoff/v4"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/internal/jitter"
	"github.com/semel-go/semel/internal/pace"
	"github.com/semel-go/semel/outbox/internal/blame"
	"github.com/semel-go/semel/outbox/internal/blocked"
)

// searchStep is how many events of a searching stream fail in a row before it backs off. A stream
// searches while it tries other aggregates after a failure, see [sender.slowDown].
const searchStep = 32

// stream is the queue of one aggregate type, and the health of its destination. A slow
// topic delays only its own stream. The reader fills the queue, and the sender empties it. state.mu
// guards the fields.
//
// A publisher is ordered if it keeps the order within a batch. An unordered one gets single events.
type stream struct {
	kind    string // kind is the aggregate type.
	queue   []*event
	running bool // running is set while a goroutine of the sender serves the stream.

	// inFlight has the aggregates with an event that the publisher has not answered yet. With an
	// ordered publisher, only retries are listed.
	inFlight map[blocked.Aggregate]bool

	// An unordered publisher needs these fields.
	bypass  bypass // bypass has the aggregates whose long backlog the reader passes over.
	changed signal // changed announces new events and finished attempts.

	// These fields slow the stream down in an outage. It takes no events until backoffUntil.
	breaker      *breaker.Breaker
	backoff      *backoff.ExponentialBackOff
	backoffUntil time.Time

	// judge decides whether an event or the broker is at fault for a failure. While that is unclear, the
	// failed event is a suspect, and the stream searches: it tries other aggregates, whose results give
	// the judge its evidence.
	judge     blame.Judge
	searching bool
	searched  int       // searched counts the suspects' failures since the last backoff or confirmation.
	nextTrial time.Time // nextTrial is the earliest time for a single trial of a suspect.

	waitLogged pace.Throttle // waitLogged limits the logs of [sender.reportWait].
}

func (s *stream) backsOff(now time.Time) bool { return now.Before(s.backoffUntil) }

// confirm notes a confirmed attempt, which shows that the destination works.
func (s *stream) confirm(h *blame.History, ticket int64) {
	s.judge.Confirm(h, ticket)
	s.searched = 0
}

// queued returns the aggregates in the queue.
func (s *stream) queued() map[blocked.Aggregate]bool {
	found := make(map[blocked.Aggregate]bool)
	for _, e := range s.queue {
		found[e.aggregate] = true
	}
	return found
}

// takeNew takes up to n events for an ordered publisher. It leaves the retries, which are events that have
// failed before. It also leaves the later events of their aggregates.
func (s *stream) takeNew(n int) []*event {
	waiting := maps.Clone(s.inFlight)
	return s.take(n, func(e *event) bool {
		if e.retry {
			waiting[e.aggregate] = true
		}
		return !waiting[e.aggregate]
	})
}

// takeRetries takes up to n retries for an ordered publisher, unless others are in flight. An event
// for which alone reports true gets a batch of its own.
func (s *stream) takeRetries(n int, alone func(*event) bool) []*event {
	i := slices.IndexFunc(s.queue, func(e *event) bool { return e.retry })
	if i < 0 || len(s.inFlight) > 0 {
		return nil
	}
	first := s.queue[i]
	batch := s.take(n, func(e *event) bool { return e == first || e.retry && !alone(e) && !alone(first) })
	for _, e := range batch {
		s.inFlight[e.aggregate] = true
	}
	return batch
}

// takeFree takes the first event of each aggregate that has none in flight, until window
// events are in flight. While the broker seems to be down, the window has at most searchStep events.
func (s *stream) takeFree(window int) []*event {
	if s.judge.InOutage() {
		window = min(window, searchStep)
	}
	return s.take(window-len(s.inFlight), func(e *event) bool {
		if s.inFlight[e.aggregate] {
			return false
		}
		s.inFlight[e.aggregate] = true
		return true
	})
}

// take removes the first n events that choose accepts from the queue. It gives each a ticket: the number
// by which the judge knows the order of attempts.
func (s *stream) take(n int, choose func(*event) bool) (taken []*event) {
	left := s.queue[:0]
	for _, e := range s.queue {
		if len(taken) >= n || !choose(e) {
			left = append(left, e)
			continue
		}
		e.ticket = s.judge.Ticket()
		taken = append(taken, e)
	}
	clear(s.queue[len(left):]) // The backing array would keep the payloads in memory.
	s.queue = left
	return taken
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

// anyDown reports whether the broker is down for any type, which means that the type's breaker is not
// closed. A type that still searches does not count, because only some of its events may be at fault. Nor
// does a type without a recent backoff, because it has no events to try.
func (ss *streams) anyDown() bool {
	const triedWithin = time.Minute
	for _, s := range ss.byKind {
		if !s.searching && time.Since(s.backoffUntil) < triedWithin && s.breaker.State() != breaker.Closed {
			return true
		}
	}
	return false
}
