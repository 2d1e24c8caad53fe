package relay

import (
	"time"

	"github.com/semel-go/semel/outbox/internal/blocked"
	"github.com/semel-go/semel/outbox/internal/lease"
	"github.com/semel-go/semel/outbox/internal/position"
)

// plan is the work of one poll. A cursor is a position in the outbox from which the reader continues,
// and the log is PostgreSQL's write-ahead log (see [logReader]). The package comment defines the other terms.
type plan struct {
	grants   *lease.Grants   // grants has the leases to read.
	retries  []blocked.Event // retries has the failed events whose next attempt is due.
	cursors  []*cursor       // cursors has the cursors that are due.
	full     bool            // full is set if memory is full, so that the poll reads only the retries.
	backlog  bool            // backlog is set if the table has events that the log will not announce.
	maxDelay time.Duration   // maxDelay is the longest time that the reader may wait after this poll.

	// A writer can commit an event with a lower seq than the reader has already seen. If that may have happened
	// during this poll, rewindTo is the seq after which such events may lie. No cursor may advance past it.
	rewindTo int64
}

// wakeAt makes the next poll start no later than t. It ignores a time in the past.
func (p *plan) wakeAt(t, now time.Time) {
	if t.After(now) {
		p.maxDelay = max(min(p.maxDelay, t.Sub(now)), time.Millisecond)
	}
}

// plan decides the work of a poll. No read is in progress now, so plan also makes the moves of
// cursors that would be unsafe during one. An example is a sweep: the periodic return to seq 0,
// which finds the rows that an operator has made pending again.
//
// fromLog is set if the reader currently gets new events from the log, and not from the table.
func (r *reader) plan(fromLog bool) *plan {
	s := r.state
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	p := &plan{grants: s.leases.Readable(now), rewindTo: position.NoRewind, maxDelay: r.cfg.Poll}

	r.stoppedTypes.update(s) // A type stops while too many of its aggregates wait behind failed events.
	r.planRetries(p, now)
	for _, stream := range s.streams.byKind {
		p.wakeAt(stream.backoffUntil, now)

		// A publisher that keeps no order gets one event of each aggregate at a time, so a few aggregates can
		// fill the queue. A [bypass] lets the reader skip their events for a while.
		if !r.sender.ordered {
			r.planBypass(p, stream, now)
		}
	}

	// No sweep begins while a type has an outage. It would have to cross all of that type's unpublished events,
	// and the other types would wait meanwhile.
	if !fromLog && !s.streams.anyDown() {
		s.position.SweepIfDue(now)
	}

	// Begin prepares the cursors, and reports whether the reader must return to events that it has passed.
	p.backlog = s.position.Begin(p.grants.Leases())
	p.full = s.isFull()
	s.readerFull = p.full
	if !p.full {
		p.cursors = r.dueCursors(now)
	}
	return p
}
