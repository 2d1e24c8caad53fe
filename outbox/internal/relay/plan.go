package relay

import (
	"time"

	"github.com/semel-go/semel/outbox/internal/blocked"
	"github.com/semel-go/semel/outbox/internal/lease"
	"github.com/semel-go/semel/outbox/internal/position"
)

// plan is the work of one poll. A cursor is a position in the outbox from which the reader continues,
// and the log is PostgreSQL's write-ahead log (see follow.go). doc.go defines the other terms.
type plan struct {
	grants   *lease.Grants   // grants has the leases to read.
	retries  []blocked.Event // retries has the failed events whose next attempt is due.
	cursors  []*cursor       // cursors has the cursors that are due.
	full     bool            // full is set if memory is full, so that the poll reads only the retries.
	backlog  bool            // backlog is set if the table has events that the log will not announce.
	maxDelay time.Duration   // maxDelay is the longest time that the reader may wait after this poll.

	// rewindTo is the seq after which a writer may have committed events during this poll. No
	// cursor may advance past it.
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
		if !r.sender.ordered { // Only a publisher that keeps no order needs a bypass, see bypass.go.
			r.planBypass(p, stream, now)
		}
	}

	if !fromLog && !s.streams.anyDown() { // All types would wait while a sweep crosses the backlog of an outage.
		s.position.SweepIfDue(now)
	}
	p.backlog = s.position.Begin(p.grants.Leases())
	p.full = s.isFull()
	s.readerFull = p.full
	if !p.full {
		p.cursors = r.dueCursors(now)
	}
	return p
}
