package relay

import (
	"context"
	"time"

	"github.com/semel-go/semel/outbox/internal/lease"
	"github.com/semel-go/semel/outbox/internal/position"
)

// This file is an event's way from pending to published:
//
//	table --poll--> enqueue --> queue --attempt--> applyAnswers --> results --record--> published
//	  ^                                                   |                               |
//	  +----------- failed: blocks its aggregate ----------+           forgetFinished <----+
//
// An aggregate is the entity whose events keep their order, such as one order. Each aggregate type has
// a queue, which is part of a [stream]. A failed event blocks its aggregate: the later events wait. A
// lease gives one relay a part of the outbox. The package comment has the other terms.
//
// Five rules hold on that way:
//
//   - An event enters its queue only after a synchronous standby has it.
//   - It enters its queue only after all earlier events of its aggregate.
//   - It is marked as published only after the broker has confirmed it, and only by its lease's owner.
//   - It is marked as published only after the outbox has recorded the relay's destination.
//   - No transaction is open while the relay talks to the broker.

// poll is step 1: the reader finds pending events, in the table or through PostgreSQL's write-ahead
// log (see [logReader]). It returns the delay before the next poll.
func (r *reader) poll(ctx context.Context) (delay time.Duration, err error) {
	ctx, cancel := context.WithTimeout(ctx, r.cfg.StatementTimeout)
	defer cancel()
	r.forgetFinished()
	if idle, err := r.isStillIdle(ctx); idle || err != nil {
		return r.cfg.Poll, err
	}
	// If the table or its sequence was replaced, the reader could miss events, so watch returns an error.
	if err := r.table.watch(ctx); err != nil {
		return 0, err
	}
	// The blocked aggregates must be known before the read, or an event could overtake a failed one.
	if err := r.reloader.reload(ctx); err != nil {
		return 0, err
	}
	fromLog := r.logReader.readsLog()
	if !fromLog {
		// Only a read of the table needs the horizon: the highest sequence number that is safe to read.
		if err := r.refreshHorizon(ctx); err != nil {
			return 0, err
		}
	}
	p := r.plan(fromLog)
	if p.backlog {
		r.logReader.leave() // The table has events that the log will not announce, so stop relying on the log.
	}
	if err := r.readRetries(ctx, p); err != nil {
		return 0, err
	}
	switch {
	case p.full:
		return p.maxDelay, nil // Memory has no room for new events. A finished event wakes the reader.
	case fromLog:
		return r.readLog(ctx, p)
	}
	return r.readTable(ctx, p)
}

// enqueue is step 2: the events that were read from the position c enter the queues of their types.
// A grant is one period in which this relay owns a lease, and grants has those that the relay had when it
// planned the poll. enqueue counts the events that entered, and those that must wait.
func (r *reader) enqueue(ctx context.Context, found page, c position.Cursor, grants *lease.Grants) (taken, heldBack int, err error) {
	if err := r.clearForSending(ctx, found); err != nil {
		return 0, 0, err
	}
	s := r.state
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	for _, e := range found.events {
		e.grant = grants.Of(e.grant.Lease) // so far, e.grant has named only the lease, and not the period
		switch {
		case !s.leases.MayAdmit(e.grant, now):
			// The lease has expired or is being given up, so the event is dropped. In case the lease
			// becomes usable again, the reader returns to the start of the table.
			s.passOverLease()
		case s.offer(c, e.ref(), now): // The queue has room, and no earlier event holds this one back.
			s.admit(e)
			taken++
		case !s.memory.has(e.seq): // An event in memory was taken by an earlier read, and does not wait.
			heldBack++
		}
	}
	r.sender.startStreams()
	return taken, heldBack, nil
}

// attempt is step 3: the sender gives the front of a queue to the publisher.
func (s *sender) attempt(stream *stream, batch []*event) {
	reportToBreaker, allowed := s.askBreaker(stream)
	if !allowed {
		s.postpone(stream, batch)
		return
	}
	answers := s.send(batch)
	outcome := s.applyAnswers(stream, batch, answers)
	s.results.add(outcome.results)
	// The circuit breaker counts a failure only if the broker seems unavailable and has confirmed nothing.
	reportToBreaker(outcome.confirmed > 0 || !outcome.brokerUnavailable)
	if outcome.confirmed > 0 {
		s.resetBreaker(stream)
	}
}

// applyAnswers is step 4: a confirmed event becomes a result for step 5. After a failure,
// [sender.fail] either blocks the event's aggregate, or has the event read again later. In both
// cases the later events of that aggregate leave the queue, so that they cannot overtake.
func (s *sender) applyAnswers(stream *stream, batch []*event, answers []error) *outcome {
	s.state.mu.Lock()
	defer s.state.mu.Unlock()
	o := &outcome{stream: stream, results: make([]result, 0, len(batch))}

	// Confirmations come first, because they help to tell whether a failure in the same batch is the
	// fault of its event or of an outage (see package blame).
	for i, e := range batch {
		if answers[i] == nil {
			stream.confirm(s.state.blocked.HistoryOf(e.ref()), e.ticket)
			o.results = append(o.results, result{event: e})
			o.confirmed++
		}
	}
	if o.confirmed > 0 {
		stream.backoff.Reset()
		s.activity.BrokerConfirmed(stream.kind)
	}
	if o.confirmed == len(batch) {
		return o
	}

	for i, e := range batch {
		if answers[i] != nil {
			s.fail(o, e, answers[i])
		}
	}
	s.dropQueuedSuccessors(o)
	s.slowDown(o)
	return o
}

// record is step 5: the recorder marks the confirmed events as published, and writes
// the failed attempts to their rows. If the database refuses some rows, record writes
// the others and returns that refusal.
func (r *recorder) record(ctx context.Context, results []result) error {
	if err := r.settleDestination(ctx, results); err != nil {
		if r.binding.refused() != nil {
			return nil // The results are dropped. Their events stay pending for the relays to the right destination.
		}
		return err
	}
	refusal := r.recordConfirmed(ctx, results)
	if refusal != nil && !isRefusal(refusal) {
		return refusal
	}
	for _, res := range results {
		if res.err == nil {
			continue
		}
		switch err := r.recordFailed(ctx, res); {
		case err != nil && !isRefusal(err):
			return err
		case refusal == nil:
			refusal = err
		}
	}
	return refusal
}

// forgetFinished is step 6: between two reads, the reader forgets the events that step 5 has recorded.
// If a failed event no longer blocks its aggregate, the reader goes back for that aggregate's later events.
func (r *reader) forgetFinished() {
	s := r.state
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.memory.finished) >= r.cfg.Batch {
		r.publishedAt = time.Now() // While the relay is this busy, [cursorPace.skipDelay] delays reads that only skip events.
	}
	s.memory.dropFinished()
	ended := s.blocked.TakeReleased()
	for _, head := range ended {
		// Another row may block the aggregate too, so the lease's blocks must be loaded again before a read.
		s.leases.Unload(head.Lease)
	}
	s.revisit(ended)
}
