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
	"github.com/semel-go/semel/outbox/internal/blame"
	"github.com/semel-go/semel/outbox/internal/blocked"
)

// When publishing an event fails, the later events of its aggregate must wait: the aggregate is
// blocked. This file asks package blame for the cause. If the event caused the failure, it spends
// an attempt, which its row records. If the cause may be an outage, the event becomes a suspect: it
// blocks its aggregate only in memory, and spends no attempt.
//
// A [stream] is the queue of one aggregate type. After a possible outage, it either searches, by trying
// other aggregates, or backs off: see [sender.slowDown].
//
// All methods here run inside [sender.applyAnswers], which holds state.mu.

// waitLogEvery is the shortest interval between two logs of [sender.reportWait] for one type.
const waitLogEvery = 10 * time.Second

// outcome collects the consequences of one attempt to publish a batch.
type outcome struct {
	stream    *stream
	results   []result                   // results is for the recorder.
	confirmed int                        // confirmed counts the events that the broker has confirmed.
	failed    map[blocked.Aggregate]bool // failed has the aggregates with a failed event in the batch.

	outage            error // outage is the last failure that may be an outage.
	brokerUnavailable bool  // brokerUnavailable is set if claimsOutage is true for any such failure.
}

// noteOutage records a failure that may be an outage. It also counts the failure in stream.searched: after
// searchStep such failures in a row, [sender.slowDown] makes even a searching stream back off.
func (o *outcome) noteOutage(err error) {
	o.outage = err
	o.stream.searched++
	o.brokerUnavailable = o.brokerUnavailable || claimsOutage(err)
}

// fail handles a failed event. Afterwards either its aggregate is blocked, or the reader
// returns to the event. Both keep the later events of the aggregate back. [state.skip] does the latter:
// it drops the event from memory, so that the reader reads it again.
func (s *sender) fail(o *outcome, e *event, err error) {
	switch {
	case o.failed[e.aggregate] || errors.Is(err, errHeldBack):
		s.dropSuccessor(e)
	case asksForPause(err):
		o.noteOutage(err)
		s.state.skip(e)
		if len(o.stream.queue) == 0 {
			// No other event is queued, so the reader would bring this one back at once. Raising the count of
			// failures to its limit makes the stream back off instead.
			o.stream.searched = searchStep
		}
	default:
		s.blockAggregate(o, e, err)
	}
	if o.failed == nil {
		o.failed = make(map[blocked.Aggregate]bool)
	}
	o.failed[e.aggregate] = true
}

// blockAggregate asks the stream's judge for the cause of a failure, and blocks the event's aggregate
// as the verdict requires. [blame.Kind] explains the three verdicts.
func (s *sender) blockAggregate(o *outcome, e *event, err error) {
	history := cmp.Or(s.state.blocked.HistoryOf(e.ref()), &blame.History{})
	verdict := o.stream.judge.Decide(history, blame.Failure{
		Err:             err,
		Ticket:          e.ticket,
		Symptom:         symptomOf(err),
		Blameless:       isCertainOutage(err) || lacksKey(err),
		ClaimsOutage:    claimsOutage(err),
		OthersConfirmed: o.confirmed > 0,
		SpentAttempt:    s.state.blocked.HasSpentAttempt(e.ref()),
	}, s.retries, time.Now())

	if lacksKey(err) || isCertainOutage(err) && verdict.Kind == blame.Grace {
		s.reportWait(o, e, err)
	}
	switch verdict.Kind {
	case blame.Doubt:
		s.suspect(e, history)
		o.noteOutage(verdict.Outage)
		// If the publisher knows that the broker is down, the stream does not search for aggregates
		// that work. The circuit breaker's trial calls are enough to find them.
		o.stream.searching = !isCertainOutage(err) && s.state.blocked.HasRoomForSuspect(o.stream.kind)
	case blame.Grace:
		s.suspect(e, history)
		switch {
		case !s.state.blocked.Holds(e.aggregate, e.seq):
			// There are too many suspects, so the stream backs off, and the reader then reads the event again.
			o.outage, o.stream.searching = err, false
		case !o.stream.judge.WorthRetrying(history):
			// The event waits for a part of the broker, but so many attempts have failed that the whole broker
			// may be down. So the next attempt is a single trial after a delay.
			o.stream.nextTrial = time.Now().Add(o.stream.backoff.NextBackOff())
		}
	case blame.Spend:
		// The event stays in memory until the recorder has written the failure to its row.
		attempt := s.state.blocked.Fail(e.ref(), history)
		o.results = append(o.results, result{event: e, err: err, delay: s.retries.DelayAfter(attempt, err), age: verdict.Age})
	}
}

// suspect blocks an aggregate until the reader chooses its event for another attempt. If there are
// too many suspects already, it moves the reader back to the event instead.
func (s *sender) suspect(e *event, history *blame.History) {
	if s.state.blocked.Suspect(e.ref(), history, time.Now()) {
		s.state.memory.drop(e)
	} else {
		s.state.skip(e)
	}
	s.state.wakeReader.send()
}

// reportWait tells operators that an aggregate waits for its encryption key, or for a part of the broker.
func (s *sender) reportWait(o *outcome, e *event, err error) {
	stream := o.stream
	if !stream.waitLogged.DueEvery(waitLogEvery) {
		return
	}
	log := s.log.With(slog.String("event_id", e.msg.ID), slog.String("aggregate_type", stream.kind), slog.Any("error", err))
	if lacksKey(err) {
		log.Error("encryption key unavailable: this aggregate's events are delayed; not counted as an attempt")
		return
	}
	s.counters.outages.Add(1)
	s.activity.BrokerFailed(stream.kind, err)
	log.Warn("relay could not publish to part of the broker: the affected events will be retried; not counted as an attempt")
}

// dropSuccessor drops an event whose predecessor has failed.
func (s *sender) dropSuccessor(e *event) {
	if s.state.blocked.Holds(e.aggregate, e.seq) {
		s.state.memory.drop(e) // The reader reads it again when the block ends.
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

// isCertainOutage reports whether the publisher knows that the broker, and not the event, caused a
// failure.
func isCertainOutage(err error) bool { return claimsOutage(err) && handler.IsBrokerDown(err) }

// asksForPause reports whether the publisher says that the whole broker is down, and asks for a
// delay. Such a failure is no evidence against the event, so its aggregate is not blocked.
func asksForPause(err error) bool {
	_, asked := handler.RetryDelay(err)
	return asked && isCertainOutage(err) && !errors.Is(err, relayhint.ErrPartial)
}

// symptomOf returns a number that is equal for similar failures. Package blame uses it to see
// whether an event fails in the same way as before. A publisher may supply a positive number, such as
// an HTTP status. Without one, errors that claim an outage get -1, and all others 0.
func symptomOf(err error) int {
	symptom := relayhint.Symptom(err)
	if symptom == 0 && claimsOutage(err) {
		return -1
	}
	return symptom
}
