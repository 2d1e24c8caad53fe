package relay

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/brokers/relayhint"
	"github.com/semel-go/semel/internal/jitter"
	"github.com/semel-go/semel/outbox/internal/blame"
	"github.com/semel-go/semel/outbox/internal/blocked"
)

// This file decides the consequence of each failed event of an attempt. All its methods
// run inside [sender.conclude], which holds state.mu.

const (
	// maxUndecoded limits the aggregates that wait for a key in a row. Beyond it, their
	// stream backs off, so that they do not fill the memory that all types share.
	maxUndecoded = 100

	// undecodedEvery is the minimum interval between logs of unavailable keys.
	undecodedEvery = 10 * time.Second
)

// outcome collects the consequences of one attempt.
type outcome struct {
	stream    *stream
	results   []result // results is for the recorder.
	confirmed int
	failed    map[blocked.Aggregate]bool

	outage            error // outage is the last failure that may be an outage.
	brokerUnavailable bool  // brokerUnavailable is set if such a failure claims to be one.
	keysUnavailable   bool  // keysUnavailable is set if too many aggregates wait for a key.
}

func (o *outcome) noteOutage(err error) {
	o.outage = err
	o.brokerUnavailable = o.brokerUnavailable || claimsOutage(err)
}

// fail handles a failed event. Afterwards either its aggregate is blocked, or the reader
// returns to the event. Both keep the later events of the aggregate back.
func (s *sender) fail(o *outcome, e *event, err error) {
	certainOutage := claimsOutage(err) && handler.IsBrokerDown(err)
	switch {
	case o.failed[e.aggregate] || errors.Is(err, errHeldBack):
		s.dropSuccessor(e)
	case lacksKey(err):
		s.awaitKey(o, e, err)
	case certainOutage && o.confirmed > 0: // Only a part of the broker is unavailable.
		s.suspend(e, o.stream.backoff.NextBackOff())
	case certainOutage:
		o.noteOutage(err)
		o.stream.searching = false
		s.state.skip(e)
	default:
		s.judge(o, e, err)
	}
	if o.failed == nil {
		o.failed = make(map[blocked.Aggregate]bool)
	}
	o.failed[e.aggregate] = true
}

// judge handles a failure that the event may have caused.
func (s *sender) judge(o *outcome, e *event, err error) {
	history := cmp.Or(s.state.blocked.HistoryOf(e.ref()), &blame.History{})
	verdict := o.stream.judge.Decide(history, blame.Failure{
		Err:             err,
		Ticket:          e.ticket,
		Symptom:         symptomOf(err),
		ClaimsOutage:    claimsOutage(err),
		OthersConfirmed: o.confirmed > 0,
		SpentAttempt:    s.state.blocked.HasSpentAttempt(e.ref()),
	}, s.retries, time.Now())

	switch verdict.Kind {
	case blame.Doubt:
		s.suspect(e, history)
		o.noteOutage(verdict.Outage)
		o.stream.searched++
		o.stream.searching = s.state.blocked.HasRoomForSuspect(o.stream.kind)
	case blame.Grace:
		s.suspect(e, history)
	case blame.Spend:
		// The event stays in memory until the recorder has written the failure to its row.
		attempt := s.state.blocked.Fail(e.ref(), history)
		o.results = append(o.results, result{event: e, err: err, delay: s.retries.DelayAfter(attempt, err), age: verdict.Age})
	}
}

// suspect blocks an aggregate until the reader chooses its event for another attempt.
func (s *sender) suspect(e *event, history *blame.History) {
	if s.state.blocked.Suspect(e.ref(), history, time.Now()) {
		s.state.memory.drop(e)
	} else {
		s.state.skip(e)
	}
	s.state.wakeReader.send()
}

// suspend blocks an aggregate for a while. No attempt is spent.
func (s *sender) suspend(e *event, delay time.Duration) {
	s.state.memory.drop(e)
	s.state.blocked.Suspend(e.ref(), time.Now().Add(delay))
}

// awaitKey suspends an aggregate whose encryption key is unavailable.
func (s *sender) awaitKey(o *outcome, e *event, err error) {
	stream := o.stream
	if time.Since(stream.undecodedLogged) > undecodedEvery {
		stream.undecodedLogged = time.Now()
		s.log.Error("encryption key unavailable: the aggregate waits, no attempt is spent",
			slog.String("event_id", e.msg.ID), slog.String("aggregate_type", stream.kind), slog.Any("error", err))
	}
	if stream.undecoded >= maxUndecoded {
		o.keysUnavailable = true
		s.state.skip(e)
		return
	}
	stream.undecoded++
	s.suspend(e, jitter.Draw(s.cfg.RetryDelay, s.cfg.RetryMaxDelay, 1))
}

// dropSuccessor drops an event whose predecessor has failed.
func (s *sender) dropSuccessor(e *event) {
	if s.state.blocked.Holds(e.aggregate, e.seq) {
		s.state.memory.drop(e) // The end of the block brings the reader back.
		return
	}
	s.state.skip(e)
}

// dropQueuedSuccessors drops the queued events of all failed aggregates, blocked or not.
func (s *sender) dropQueuedSuccessors(o *outcome) {
	o.stream.queue = slices.DeleteFunc(o.stream.queue, func(e *event) bool {
		if !o.failed[e.aggregate] {
			return false
		}
		s.dropSuccessor(e)
		return true
	})
}

// claimsOutage reports whether an answer says that the broker is unavailable, or did not
// answer in time.
func claimsOutage(err error) bool {
	if handler.IsPermanent(err) || isUndecoded(err) {
		return false
	}
	unanswered := errors.Is(err, context.DeadlineExceeded) || errors.Is(err, errAttemptTimeout) || errors.Is(err, context.Canceled)
	return unanswered || handler.IsUnavailable(err)
}

// symptomOf is equal for failures of one kind.
func symptomOf(err error) int {
	symptom := relayhint.Symptom(err)
	if symptom == 0 && claimsOutage(err) {
		return -1
	}
	return symptom
}
