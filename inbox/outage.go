package inbox

import (
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox/internal/availability"
	"github.com/semel-go/semel/inbox/internal/pace"
	"github.com/semel-go/semel/inbox/internal/pause"
	"github.com/semel-go/semel/inbox/internal/policy"
	"github.com/semel-go/semel/inbox/internal/result"
	"github.com/semel-go/semel/internal/tables/activity"
)

// An interruption is a time in which intake is paused, for any cause. [Paused] and [Stats]
// report each one alike. An operator's pause is in pause.go, and lost commits are in losses_kafka.go.

// interruptions is the state of the interruptions that concern one source only.
type interruptions struct {
	// tooOld counts the expired messages that the source has delivered in a row.
	tooOld atomic.Int64

	// halted reports that too many of them have paused the source until the run ends.
	halted atomic.Bool

	// byStall reports that the source is paused for a common fault, or was a moment ago.
	byStall  atomic.Bool
	stallLog pace.Throttle
}

// noticeOutage begins an outage if a probe fails. An idle consumer has no message that would do so.
func (in *Inbox) noticeOutage(ctx context.Context) {
	probed := time.Now()
	if err := in.database.Check(ctx); err != nil && ctx.Err() == nil {
		in.monitor.Unavailable(err, probed)
	}
}

// outageMeanwhile returns [ErrOutage] if a probe has failed while the task's caller waited.
// Otherwise the waiting messages would run into the same timeouts, one after another.
// A new call always tries, because without a source nothing else detects the recovery.
func (t *task) outageMeanwhile() error {
	outage := t.in.database.Outage()
	if t.caller == policy.Source || outage == nil || outage == t.earlierOutage {
		return nil
	}
	return result.Outage(*outage, nil)
}

// mayStart returns an error if a task that has got its slot must go back to its caller.
func (t *task) mayStart(ctx context.Context) error {
	if err := t.outageMeanwhile(); err != nil || t.caller != policy.Process {
		return err
	}
	return t.in.pause.Check(ctx)
}

// checkGates returns an error while a gate must not be tried. After that a caller may
// pass, because a process without a source has no other message to try it with.
func (in *Inbox) checkGates() error {
	for _, gate := range in.cfg.Gates {
		if gate.State() != breaker.Closed && gate.RetryIn() > 0 {
			return gateError(gate)
		}
	}
	return nil
}

func gateError(gate *breaker.Breaker) error {
	return withDependency(gate, &breaker.OpenError{Breaker: gate, RetryIn: gate.RetryIn()})
}

// reportOutage is [availability.Config.Report].
func (in *Inbox) reportOutage(ctx context.Context, o availability.Outage) func(recovered bool) {
	log, began := in.log(), time.Now()
	endRecord := in.recordOutage(o)
	resumed := func(bool) {}
	if o.Breaker != nil {
		log, o.Err = log.With(slog.String("dependency", o.Breaker.Name())), gateError(o.Breaker)
	}
	if o.AffectsAll {
		in.beginPauseCause()
	}
	switch {
	case o.Breaker == nil:
		log.ErrorContext(ctx, "database unavailable: intake paused", slog.Any("error", o.Err))
		resumed = in.reportInterruption(ctx, o.Err, nil)
	case o.AffectsAll:
		log.ErrorContext(ctx, "dependency unavailable: intake paused", slog.Any("error", o.Err), slog.Any("seen_as", o.Breaker.Cause()))
		resumed = in.reportInterruption(ctx, o.Err, o.Err)
	default:
		log.WarnContext(ctx, "dependency unavailable: its messages wait", slog.Any("seen_as", o.Breaker.Cause()))
	}
	return func(recovered bool) {
		staysPaused := false
		if o.AffectsAll {
			staysPaused = in.endPauseCause()
		}
		switch after := slog.Duration("after", time.Since(began)); {
		case !recovered:
		case staysPaused && o.Breaker == nil:
			log.InfoContext(ctx, "database recovered: intake stays paused for another reason", after)
		case staysPaused:
			log.InfoContext(ctx, "dependency recovered: intake stays paused for another reason", after)
		case o.Breaker == nil:
			log.InfoContext(ctx, "database recovered: intake resumed", after)
		case o.AffectsAll:
			log.InfoContext(ctx, "dependency recovered: intake resumed", after)
		default:
			log.InfoContext(ctx, "dependency recovered: its messages resume", after)
		}
		endRecord()
		resumed(recovered)
	}
}

// reportPause is [availability.Config.ReportPause].
func (in *Inbox) reportPause(ctx context.Context) func(lifted bool) {
	endRecord := in.activity.Pause(activity.Operator, "", pause.ErrPaused)
	ended := in.reportInterruption(ctx, pause.ErrPaused, nil)
	return func(lifted bool) {
		endRecord()
		ended(lifted)
	}
}

// holdForOperator is [pause.Config.Hold].
func (in *Inbox) holdForOperator() (lift func() (staysPaused bool)) {
	release := in.monitor.Pause()
	in.beginPauseCause()
	return func() bool {
		release()
		return in.endPauseCause()
	}
}

func (in *Inbox) beginPauseCause() { in.pauseCauses.Add(1) }

// endPauseCause reports whether another cause still pauses a source of the consumer.
func (in *Inbox) endPauseCause() (staysPaused bool) { return in.pauseCauses.Add(-1) > 0 }

// reportInterruption counts an interruption and tells the observer. Dependency is the
// Err of its Resumed event.
func (in *Inbox) reportInterruption(ctx context.Context, cause, dependency error) (ended func(recovered bool)) {
	began := time.Now()
	if !errors.Is(cause, ErrTooOld) {
		in.counters.outages.Add(1)
	}
	in.counters.paused.Add(1)
	in.observe(ctx, Event{Kind: Paused, Err: cause})
	return func(recovered bool) {
		in.counters.paused.Add(-1)
		if recovered {
			in.observe(ctx, Event{Kind: Resumed, Err: dependency, Took: time.Since(began)})
		}
	}
}

// interruptForStalls pauses the source until a message is handled, at most for
// [policy.MinStallAge]. The messages in this process keep trying.
func (r *run) interruptForStalls(ctx context.Context, cause error) {
	if r.interruptions.byStall.Swap(true) {
		return
	}
	in, began, handled := r.in, time.Now(), r.in.counters.handled()
	in.beginPauseCause()
	in.log().ErrorContext(ctx, "many messages in a row fail although the database is available: intake paused", slog.Any("error", cause))
	r.helpers.Go(func() {
		endRecord := in.activity.Pause(activity.Stalled, "", cause)
		ended := in.reportInterruption(ctx, cause, nil)
		resume := in.monitor.Interrupt(&r.source)
		for in.counters.handled() == handled && time.Since(began) < in.policy.StallAge {
			if !pace.Sleep(in.cfg.QuickMaxDelay, r.drain.ended) {
				break
			}
		}
		in.endPauseCause()
		endRecord()
		ended(!isClosed(r.drain.ended))
		resume()
		pace.Sleep(in.cfg.OutageMaxDelay, r.drain.ended) // new messages may show that the cause is not common
		r.interruptions.byStall.Store(false)
	})
}

// halt pauses the source until the run ends.
func (r *run) halt(ctx context.Context, cause error) {
	in := r.in
	in.schedule.Halt(r.intake)
	if r.interruptions.halted.Swap(true) {
		return
	}
	in.beginPauseCause()
	in.log().ErrorContext(ctx, "too many expired messages in a row: intake paused until restart; restore the offsets or set Config.TooOld to TooOldRun",
		slog.Int("in_a_row", policy.MaxTooOld), slog.Any("error", cause))
	r.helpers.Go(func() {
		defer in.endPauseCause()
		defer in.activity.Pause(activity.TooOld, "", cause)()
		defer in.reportInterruption(ctx, cause, nil)(false)
		defer in.monitor.Interrupt(&r.source)()
		<-r.drain.begun
		r.giveUp()
		<-r.drain.ended
	})
}

// keepsRevoked reports whether a started message stays although its paused source has recalled it.
// A gate needs such a message for its trial.
func (r *run) keepsRevoked() bool {
	p, ok := r.source.Pauser.(handler.RecallingPauser)
	return ok && p.PauseRecalls() && r.in.monitor.InterruptedByGate()
}
