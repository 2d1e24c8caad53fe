package relay

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/outbox/internal/blame"
	"github.com/semel-go/semel/outbox/internal/blocked"
	"github.com/semel-go/semel/outbox/internal/lease"
	"github.com/semel-go/semel/outbox/internal/position"
)

// plan is the work of one poll.
type plan struct {
	grants  *lease.Grants   // grants has the leases to read.
	retries []blocked.Event // retries has the heads that are due.
	cursors []*cursor       // cursors has the cursors that are due.
	full    bool            // full is set if the poll reads only the retries.
	backlog bool            // backlog is set if the table has events that the log will not announce.
	rest    time.Duration   // rest is the longest delay after which the next work is due.

	// back is the seq after which events may have appeared during the poll.
	back int64
}

// wakeAt shortens the delay after the poll, if t is still to come.
func (p *plan) wakeAt(t, now time.Time) {
	if t.After(now) {
		p.rest = max(min(p.rest, t.Sub(now)), time.Millisecond)
	}
}

// plan decides the work of a poll. It also moves the cursors in ways that are unsafe
// during a read, such as the start of a sweep.
func (r *reader) plan(fromLog bool) *plan {
	s := r.state
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	p := &plan{grants: s.leases.Readable(now), back: position.NoRewind, rest: r.cfg.Poll}

	due := s.blocked.Due(now, s)
	if due.Released {
		s.wakeReader.send() // The next poll ends those blocks.
	}
	p.wakeAt(due.Next, now)
	for kind, suspects := range due.Suspects {
		stream := s.streams.of(kind)
		due.Retries = append(due.Retries, r.chooseSuspects(stream, suspects, due.Trials[kind], now)...)
		p.wakeAt(stream.nextTrial, now)
	}
	p.retries = notOvertaking(due.Retries, &s.memory)
	for _, stream := range s.streams.byKind {
		p.wakeAt(stream.backoffUntil, now)
	}

	if !fromLog {
		s.position.SweepIfDue(now)
	}
	p.backlog = s.position.Begin(p.grants.Leases())
	p.full = r.hasTooManyBlocked() || s.isFull()
	s.readerFull = p.full
	if !p.full {
		p.cursors = r.dueCursors(now)
	}
	return p
}

// chooseSuspects returns the suspects of a type to retry, longest wait first. trials of
// them are being sent already. The caller holds state.mu.
//
// While the broker confirms nothing, a retry can only test the broker. The suspects then
// take turns in single trials, and untried aggregates go before them.
func (r *reader) chooseSuspects(stream *stream, suspects []blocked.Suspect, trials int, now time.Time) (chosen []blocked.Event) {
	s := r.state
	if s.memory.bytes >= maxBytes {
		return nil
	}
	byLongestWait := func(a, b blocked.Suspect) int { return blame.ByLongestWait(a.History, b.History) }
	longestWaiting := slices.MinFunc(suspects, byLongestWait)
	worthRetrying := slices.DeleteFunc(suspects, func(c blocked.Suspect) bool { return !stream.judge.WorthRetrying(c.History) })
	if len(worthRetrying) > 0 {
		slices.SortFunc(worthRetrying, byLongestWait)
		room := max(0, r.cfg.Batch-trials)
		for _, c := range worthRetrying[:min(len(worthRetrying), room)] {
			chosen = append(chosen, c.Head)
		}
		return chosen
	}
	untriedAggregates := s.position.Detached(stream.kind) && !s.readerFull && s.blocked.HasRoomForSuspect(stream.kind)
	if untriedAggregates || trials > 0 || now.Before(stream.nextTrial) {
		return nil
	}
	return []blocked.Event{longestWaiting.Head}
}

// notOvertaking returns the heads that have no predecessor in memory. An operator may
// have parked an event in the middle of an aggregate.
func notOvertaking(heads []blocked.Event, m *memory) []blocked.Event {
	if len(heads) == 0 {
		return nil
	}
	free := make(map[blocked.Aggregate]blocked.Event, len(heads))
	for _, head := range heads {
		free[head.Aggregate] = head
	}
	for _, e := range m.bySeq {
		if head, ok := free[e.aggregate]; ok && e.seq < head.Seq {
			delete(free, e.aggregate)
		}
	}
	return slices.Collect(maps.Values(free))
}

// hasTooManyBlocked reports whether reading must wait, and logs that once. The caller
// holds state.mu.
func (r *reader) hasTooManyBlocked() bool {
	count := r.state.blocked.Count()
	if count < r.cfg.MaxBlocked && !r.reloader.incomplete {
		r.tooManyBlocked.ends()
		return false
	}
	if r.tooManyBlocked.begins() {
		r.log.Error("relay publishes nothing new: too many aggregates are held back by an event that failed; see `semel outbox list -quarantined`",
			slog.Int("aggregates", count), slog.Int("limit", r.cfg.MaxBlocked))
	}
	return true
}

// readRetries loads the heads that are due, and puts them into their queues.
func (r *reader) readRetries(ctx context.Context, p *plan) error {
	if len(p.retries) == 0 {
		return nil
	}
	missing := make(map[pgtype.UUID]blocked.Event, len(p.retries))
	for _, head := range p.retries {
		missing[head.ID] = head
	}
	found, err := r.table.load(ctx, slices.Collect(maps.Keys(missing)))
	if err != nil {
		return err
	}
	if err := r.table.awaitStandby(ctx, found); err != nil {
		return err
	}

	s := r.state
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	for _, e := range found.events {
		delete(missing, e.id)
		e.grant, e.retry = p.grants.Of(e.grant.Lease), true
		switch {
		case !s.leases.MayAdmit(e.grant, now):
			s.passOverLease()
		case s.blocked.IsHead(e.ref()) && !s.memory.has(e.seq) && !s.stopped:
			s.admit(e)
		}
	}
	r.sender.startStreams()
	if found.cut {
		return nil // The missing heads may be beyond the byte limit.
	}
	for _, head := range missing { // An operator has discarded or deleted them.
		if s.blocked.ReleaseDeleted(head) {
			s.wakeReader.send()
		}
	}
	return nil
}
