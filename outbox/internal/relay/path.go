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
// Four rules hold on that way:
//
//   - An event enters its queue only after a synchronous standby has it.
//   - It enters its queue only after all earlier events of its aggregate.
//   - It is marked as published only after the broker has confirmed it, and only by its lease's owner.
//   - No transaction is open while the relay talks to the broker.

// poll is step 1: the reader finds pending events, in the table or through the log.
// It returns the delay before the next poll.
func (r *reader) poll(ctx context.Context) (delay time.Duration, err error) {
	ctx, cancel := context.WithTimeout(ctx, r.cfg.StatementTimeout)
	defer cancel()
	r.forgetFinished()
	if idle, err := r.isStillIdle(ctx); idle || err != nil {
		return r.cfg.Poll, err
	}
	if err := r.table.watch(ctx); err != nil {
		return 0, err
	}
	if err := r.reloader.reload(ctx); err != nil {
		return 0, err
	}
	fromLog := r.follower.readsLog()
	if !fromLog {
		if err := r.refreshHorizon(ctx); err != nil {
			return 0, err
		}
	}
	p := r.plan(fromLog)
	if p.backlog {
		r.follower.leave()
	}
	if err := r.readRetries(ctx, p); err != nil {
		return 0, err
	}
	switch {
	case p.full:
		return p.maxDelay, nil // A finished event wakes the reader.
	case fromLog:
		return r.readLog(ctx, p)
	}
	return r.readTable(ctx, p)
}

// enqueue is step 2: the events that a cursor has found enter the queues of their types.
// It counts the events that entered, and those that must wait.
func (r *reader) enqueue(ctx context.Context, found page, c position.Cursor, grants *lease.Grants) (taken, heldBack int, err error) {
	if err := r.table.awaitStandby(ctx, found); err != nil {
		return 0, 0, err
	}
	s := r.state
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	for _, e := range found.events {
		e.grant = grants.Of(e.grant.Lease)
		switch {
		case !s.leases.MayAdmit(e.grant, now):
			s.passOverLease()
		case s.offer(c, e.ref(), now):
			s.admit(e)
			taken++
		case !s.memory.has(e.seq):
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
	reportToBreaker(outcome.confirmed > 0 || !outcome.brokerUnavailable)
	if outcome.confirmed > 0 {
		s.resetBreaker(stream)
	}
}

// applyAnswers is step 4: a confirmed event becomes a result. A failed event blocks its
// aggregate or its type backs off, as [sender.fail] decides. Its successors leave the queue.
func (s *sender) applyAnswers(stream *stream, batch []*event, answers []error) *outcome {
	s.state.mu.Lock()
	defer s.state.mu.Unlock()
	o := &outcome{stream: stream, results: make([]result, 0, len(batch))}

	// Confirmations come first, because they are evidence about the failures beside them.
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

// forgetFinished is step 6: between two reads, the reader forgets the recorded events and
// ends their blocks. It then returns to the events that waited behind them.
func (r *reader) forgetFinished() {
	s := r.state
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.memory.finished) >= r.cfg.Batch {
		r.publishedAt = time.Now()
	}
	s.memory.dropFinished()
	ended := s.blocked.TakeReleased()
	for _, head := range ended {
		s.leases.Unload(head.Lease) // Another row may block the aggregate too.
	}
	s.revisit(ended)
}
