package inbox

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/inbox/internal/availability"
	"github.com/semel-go/semel/inbox/internal/pause"
	"github.com/semel-go/semel/internal/tables/activity"
	"github.com/semel-go/semel/internal/tables/lostcommits"
)

// errLostCommits is the cause of the interruption that waits for a decision on a loss.
var errLostCommits = errors.New("the database has lost commits")

// intake answers whether the consumer may take messages, and if not, why. It is safe for
// concurrent use. An interruption is a time in which intake is paused, for one of these causes:
//
//	cause         stops        begins in               ends with
//	database      all sources  reportOutage            a successful probe
//	gate          all sources  reportOutage            its breaker's closing
//	operator      all sources  holdForOperator         a resume
//	lost commits  one group    reportLoss              semel recover
//	stalled       one source   run.interruptForStalls  a handled message, or some time
//	too old       one source   run.halt                a restart
//
// A gate is a dependency that all messages need, and a group is a Kafka consumer group. intake_source.go
// explains the last two causes.
//
// The monitor pauses sources. It cannot pause a caller of Process, which asks [intake.checkOpen].
// [Paused] and [Stats] report each interruption alike.
type intake struct {
	database *availability.Database // database makes the probes: test writes that show whether it is available.
	monitor  *availability.Monitor  // monitor waits for the end of each outage.
	pause    *pause.Watcher         // pause follows an operator's pause.
	gates    []*breaker.Breaker

	activity *activity.Recorder
	log      *slog.Logger
	observe  ObserverFunc

	// stalled holds the messages that fail although the database is available.
	stalled stalledSet

	// tooOld counts the messages that Process and Store have met in a row, and that were too old to be checked
	// for duplicates. Each call of [Inbox.Run] has its own count.
	tooOld atomic.Int64

	// causes counts the causes that keep intake paused, so that only the last one logs a resume.
	// A cause is counted before its first log line, and until just before its last.
	causes atomic.Int64

	// interruptions counts the interruptions in progress, and outages is [Stats.Outages].
	interruptions, outages atomic.Int64
}

// checkOpen returns the reason why a caller must start no handler now, or nil. It ignores an outage of
// the database, because without a source only a new call detects the recovery.
func (i *intake) checkOpen(ctx context.Context) error {
	return cmp.Or(i.pause.Check(ctx), i.checkGates())
}

// paused returns [Stats.Paused] and [Stats.PausedBy].
func (i *intake) paused() (paused bool, causes []string) {
	causes, byOperator := i.activity.PausedBy(), i.pause.IsShown()
	if byOperator { // the recorder knows this pause only in a process with a run
		causes = append(causes, activity.Operator)
		slices.Sort(causes)
	}
	return i.interruptions.Load() > 0 || byOperator, causes
}

// closedGates returns [Stats.GatesClosed]. Note the two meanings: a gate is closed, and lets no messages
// through, while its breaker is not closed.
func (i *intake) closedGates() (names []string) {
	for _, gate := range i.gates {
		if gate.State() != breaker.Closed {
			names = append(names, gate.Name())
		}
	}
	return names
}

// checkGates returns an error while the breaker of a gate is open and allows no trial yet. Once a trial is
// due, a caller may pass, because a process without a source has no other message that could test the gate.
func (i *intake) checkGates() error {
	for _, gate := range i.gates {
		if gate.State() != breaker.Closed && gate.RetryIn() > 0 {
			return gateError(gate)
		}
	}
	return nil
}

func gateError(gate *breaker.Breaker) error {
	return withDependency(gate, &breaker.OpenError{Breaker: gate, RetryIn: gate.RetryIn()})
}

// noticeOutage begins an outage if a probe fails. An idle consumer has no message that would do so.
func (i *intake) noticeOutage(ctx context.Context) {
	probed := time.Now()
	if err := i.database.Check(ctx); err != nil && ctx.Err() == nil {
		i.monitor.Unavailable(err, probed)
	}
}

// reportOutage logs and records an outage. The monitor calls it when the outage begins, and calls the result
// when its wait ends. The outage is of the database if o.Breaker is nil. Otherwise it is of a gate if
// o.AffectsAll, or else of a dependency that delays only its own messages.
func (i *intake) reportOutage(ctx context.Context, o availability.Outage) func(recovered bool) {
	log, began := i.log, time.Now()
	endRecord := i.recordOutage(o)
	resumed := func(bool) {}
	if o.Breaker != nil {
		log, o.Err = log.With(slog.String("dependency", o.Breaker.Name())), gateError(o.Breaker)
	}
	if o.AffectsAll {
		i.beginCause()
	}
	switch {
	case o.Breaker == nil:
		log.ErrorContext(ctx, "database unavailable: intake paused", slog.Any("error", o.Err))
		resumed = i.reportInterruption(ctx, o.Err, nil)
	case o.AffectsAll:
		log.ErrorContext(ctx, "dependency unavailable: intake paused", slog.Any("error", o.Err), slog.Any("seen_as", o.Breaker.Cause()))
		resumed = i.reportInterruption(ctx, o.Err, o.Err)
	default:
		log.WarnContext(ctx, "dependency unavailable: its messages wait", slog.Any("seen_as", o.Breaker.Cause()))
	}
	return func(recovered bool) {
		staysPaused := false
		if o.AffectsAll {
			staysPaused = i.endCause()
		}
		switch after := slog.Duration("after", time.Since(began)); {
		case !recovered: // the wait has ended for another reason, such as a shutdown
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

func (i *intake) recordOutage(o availability.Outage) (end func()) {
	switch {
	case o.Breaker == nil:
		return i.activity.Pause(activity.Database, "", o.Err)
	case o.AffectsAll:
		return i.activity.PauseWithLatest(activity.Gate, o.Breaker.Name(), o.Breaker.Cause)
	}
	return i.activity.PauseWithLatest(activity.Dependency, o.Breaker.Name(), o.Breaker.Cause)
}

// reportPause records an operator's pause. The monitor calls it as it calls [intake.reportOutage].
func (i *intake) reportPause(ctx context.Context) func(lifted bool) {
	endRecord := i.activity.Pause(activity.Operator, "", pause.ErrPaused)
	ended := i.reportInterruption(ctx, pause.ErrPaused, nil)
	return func(lifted bool) {
		endRecord()
		ended(lifted)
	}
}

// holdForOperator stops all sources when the watcher finds an operator's pause. The watcher calls lift after
// the resume.
func (i *intake) holdForOperator() (lift func() (staysPaused bool)) {
	release := i.monitor.Pause()
	i.beginCause()
	return func() bool {
		release()
		return i.endCause()
	}
}

// reportLoss reports that the Kafka source of a group has stopped itself, and waits for a decision on lost commits.
func (i *intake) reportLoss(ctx context.Context, l lostcommits.Loss) (end func(decided bool)) {
	log := i.log.With(slog.String("group", l.Source))
	i.beginCause()
	cause := fmt.Errorf("%w since %s", errLostCommits, l.Since.UTC().Format(time.RFC3339))
	if l.NewTopicID {
		cause = fmt.Errorf("topic %q has a new id, and may have been recreated", l.Gap.Topic)
		log.ErrorContext(ctx, "new topic id: intake paused; run semel recover")
	} else {
		log.ErrorContext(ctx, "lost commits: intake paused; run semel recover")
	}
	endRecord := i.activity.Pause(activity.LostCommits, "", cause)
	ended := i.reportInterruption(context.WithoutCancel(ctx), cause, nil)
	return func(decided bool) {
		switch staysPaused := i.endCause(); {
		case !decided:
		case staysPaused:
			log.InfoContext(ctx, "lost commits are decided: intake stays paused for another reason")
		default:
			log.InfoContext(ctx, "lost commits are decided: intake resumed")
		}
		endRecord()
		ended(decided)
	}
}

func (i *intake) beginCause() { i.causes.Add(1) }

// endCause reports whether another cause still pauses a source of the consumer.
func (i *intake) endCause() (staysPaused bool) { return i.causes.Add(-1) > 0 }

// reportInterruption counts an interruption and sends the event [Paused]. The caller must call ended, which
// sends [Resumed] after a recovery. The argument dependency is the Err of that event: the error of a gate,
// or nil.
func (i *intake) reportInterruption(ctx context.Context, cause, dependency error) (ended func(recovered bool)) {
	began := time.Now()
	if !errors.Is(cause, ErrTooOld) { // [Stats.Outages] is documented to count all causes except this one
		i.outages.Add(1)
	}
	i.interruptions.Add(1)
	i.observe(ctx, Event{Kind: Paused, Err: cause})
	return func(recovered bool) {
		i.interruptions.Add(-1)
		if recovered {
			i.observe(ctx, Event{Kind: Resumed, Err: dependency, Took: time.Since(began)})
		}
	}
}
