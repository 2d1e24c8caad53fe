package relay

import (
	"time"

	"github.com/semel-go/semel/outbox/internal/blocked"
	"github.com/semel-go/semel/outbox/internal/lease"
	"github.com/semel-go/semel/outbox/internal/position"
)

// plan is the work of one poll.
type plan struct {
	grants   *lease.Grants   // grants has the leases to read.
	retries  []blocked.Event // retries has the heads that are due.
	cursors  []*cursor       // cursors has the cursors that are due.
	full     bool            // full is set if the poll reads only the retries.
	backlog  bool            // backlog is set if the table has events that the log will not announce.
	maxDelay time.Duration   // maxDelay is the longest delay after which the next work is due.

	// rewindTo is the seq after which events may have appeared during the poll.
	rewindTo int64
}

// wakeAt shortens the delay after the poll, if t is still to come.
func (p *plan) wakeAt(t, now time.Time) {
	if t.After(now) {
		p.maxDelay = max(min(p.maxDelay, t.Sub(now)), time.Millisecond)
	}
}

// plan decides the work of a poll. It also moves the cursors in ways that are unsafe
// during a read, such as the start of a sweep.
func (r *reader) plan(fromLog bool) *plan {
	s := r.state
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	p := &plan{grants: s.leases.Readable(now), rewindTo: position.NoRewind, maxDelay: r.cfg.Poll}

	r.stoppedTypes.update(s)
	r.planRetries(p, now)
	for _, stream := range s.streams.byKind {
		p.wakeAt(stream.backoffUntil, now)
		if !r.sender.ordered {
			r.planBypass(p, stream, now)
		}
	}

	if !fromLog && !s.streams.anyDown() { // A sweep would take all types across the backlog of that one.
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
