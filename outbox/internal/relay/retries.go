package relay

import (
	"context"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/outbox/internal/blame"
	"github.com/semel-go/semel/outbox/internal/blocked"
)

// A failed event leaves memory, and blocks its aggregate: it is the head of that block. This file
// chooses the heads that get another attempt, and loads them by their ids.
//
// A head whose row records its failure has spent an attempt, and is retried after its delay. A suspect is
// a head whose failure may be an outage. It is retried when the result can show the cause, see
// [blame.Judge.WorthRetrying]. The other suspects of an aggregate type are sent one at a time, as trials
// that test whether the broker is back.

// planRetries chooses the heads that a poll loads. The caller holds state.mu.
func (r *reader) planRetries(p *plan, now time.Time) {
	s := r.state
	due := s.blocked.Due(now, s)
	p.wakeAt(due.Next, now)
	var trials []blocked.Event
	for kind, suspects := range due.Suspects {
		stream := s.streams.of(kind)
		retries, doubted := r.splitSuspects(stream, suspects)
		due.Retries = append(due.Retries, retries...)
		if len(doubted) > 0 && r.needsTrial(stream, due.Sending[kind], now) {
			trials = append(trials, slices.MinFunc(doubted, byFewestFailures).Head)
		}
		p.wakeAt(stream.nextTrial, now)
	}
	if len(due.Retries)+len(trials) > 0 {
		p.retries = notOvertaking(append(r.limitRetries(due.Retries), trials...), &s.memory)
	}
}

// limitRetries returns a random subset of the heads. Retries often hang until their timeout.
// Without a limit they would occupy the memory, the queues and the publisher, and new events would
// wait. So retries get half of maxBytes, and each aggregate type may have one batch of them in memory. If the
// publisher keeps no order, a type's limit is instead half of the events that it may have in flight. The
// caller holds state.mu.
func (r *reader) limitRetries(heads []blocked.Event) []blocked.Event {
	inMemory, size := make(map[string]int), 0
	for _, e := range r.state.memory.bySeq {
		if e.retry {
			inMemory[e.aggregate.Kind]++
			size += e.size
		}
	}
	if size >= maxBytes/2 {
		return nil
	}
	limit := r.cfg.Batch
	if !r.sender.ordered {
		limit = max(r.sender.window()/2, 1)
	}
	rand.Shuffle(len(heads), func(i, j int) { heads[i], heads[j] = heads[j], heads[i] })
	return slices.DeleteFunc(heads, func(head blocked.Event) bool {
		inMemory[head.Aggregate.Kind]++
		return inMemory[head.Aggregate.Kind] > limit
	})
}

func byFewestFailures(a, b blocked.Suspect) int { return blame.ByFewestFailures(a.History, b.History) }

// splitSuspects returns up to one batch of suspects that are worth retrying. It also returns the
// doubted ones, which can only serve as trials.
func (r *reader) splitSuspects(stream *stream, suspects []blocked.Suspect) (retries []blocked.Event, doubted []blocked.Suspect) {
	var worthRetrying []blocked.Suspect
	for _, c := range suspects {
		if stream.judge.WorthRetrying(c.History) {
			worthRetrying = append(worthRetrying, c)
		} else {
			doubted = append(doubted, c)
		}
	}
	slices.SortFunc(worthRetrying, byFewestFailures)
	for _, c := range worthRetrying[:min(len(worthRetrying), r.cfg.Batch)] {
		retries = append(retries, c.Head)
	}
	return retries, doubted
}

// needsTrial reports whether the reader should load a suspect as a trial now. A type has one trial
// at a time. It needs none while the reader can still take untried aggregates, because those test
// the broker too. The caller holds state.mu.
func (r *reader) needsTrial(stream *stream, sending []blocked.Suspect, now time.Time) bool {
	s := r.state

	// A detached type has events in the table that the reader has skipped so far.
	untriedAggregates := s.position.Detached(stream.kind) && !s.readerFull && s.blocked.HasRoomForSuspect(stream.kind)
	hasTrial := slices.ContainsFunc(sending, func(c blocked.Suspect) bool { return !stream.judge.WorthRetrying(c.History) })
	return !untriedAggregates && !hasTrial && !now.Before(stream.nextTrial) && s.memory.bytes < maxBytes
}

// notOvertaking returns the heads whose aggregates have no earlier event in memory. A head is
// normally its aggregate's first event, but an operator may have postponed a later one by hand.
func notOvertaking(heads []blocked.Event, m *memory) []blocked.Event {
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
	if err := r.clearForSending(ctx, found); err != nil {
		return err
	}

	s := r.state
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	for _, e := range found.events {
		delete(missing, e.id)

		// A grant is one period in which this relay owns a lease. The event gets the grant that the relay had
		// when it planned this poll.
		e.grant, e.retry = p.grants.Of(e.grant.Lease), true
		switch {
		case !s.leases.MayAdmit(e.grant, now): // The event's lease has expired, or is being given up.
			s.passOverLease() // The event is dropped, so the reader starts over at seq 0.
		case s.blocked.IsHead(e.ref()) && !s.memory.has(e.seq) && !s.stopped:
			s.admit(e)
		}
	}
	r.sender.startStreams()
	if found.truncated {
		return nil // The missing heads may be beyond the byte limit.
	}
	for _, head := range missing { // An operator has discarded or deleted them.
		if s.blocked.ReleaseDeleted(head) {
			s.wakeReader.send()
		}
	}
	return nil
}
