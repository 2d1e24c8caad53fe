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
//	database      all sources  reportDatabase          a successful probe
//	gate          all sources  reportGate              its breaker's closing
//	operator      all sources  holdForOperator         a resume
//	lost commits  one group    reportLoss              semel recover
//	stalled       one source   run.interruptForStalls  a handled message, or some time
//	too old       one source   run.halt                a restart
//
// A gate is a dependency that all messages need, and a group is a Kafka consumer group.
//
// The monitor pauses sources. It cannot pause a caller of Process, which asks [intake.checkOpen].
// [intake.begin] reports each interruption alike.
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

// interruption is the cause of a pause, and its lines in the log.
type interruption struct {
	kind  string           // kind is a cause of package activity, such as [activity.Database].
	cause error            // cause is the Err of the event [Paused].
	gate  *breaker.Breaker // gate is set if kind is [activity.Gate].

	// logBegin and logRecovery may be nil. staysPaused reports that another cause still pauses a source.
	logBegin    func()
	logRecovery func(staysPaused bool)
}

// begin reports an interruption in all places: the activity, the log, [Stats] and the observer. The caller
// stops the sources, and must call end. recovered is false if the wait has ended for another reason, such as
// a shutdown.
func (i *intake) begin(ctx context.Context, x interruption) (end func(recovered bool)) {
	began := time.Now()
	countsCause := x.kind != activity.Operator // [intake.holdForOperator] counts that one, even without a source
	if countsCause {
		i.causes.Add(1)
	}
	var endRecord func()
	resumed := Event{Kind: Resumed}
	if x.gate != nil {
		endRecord, resumed.Err = i.activity.PauseWithLatest(x.kind, x.gate.Name(), x.gate.Cause), x.cause
	} else {
		endRecord = i.activity.Pause(x.kind, "", x.cause)
	}
	if x.logBegin != nil {
		x.logBegin()
	}
	if x.kind != activity.TooOld { // [Stats.Outages] is documented to count all causes except this one
		i.outages.Add(1)
	}
	i.interruptions.Add(1)
	i.observe(ctx, Event{Kind: Paused, Err: x.cause})

	return func(recovered bool) {
		staysPaused := countsCause && i.causes.Add(-1) > 0
		if recovered && x.logRecovery != nil {
			x.logRecovery(staysPaused)
		}
		endRecord()
		i.interruptions.Add(-1)
		if recovered {
			resumed.Took = time.Since(began)
			i.observe(ctx, resumed)
		}
	}
}

// reportOutage is the monitor's report of an outage. The monitor calls the result when its wait ends.
func (i *intake) reportOutage(ctx context.Context, o availability.Outage) func(recovered bool) {
	switch {
	case o.Breaker == nil:
		return i.reportDatabase(ctx, o.Err)
	case o.AffectsAll:
		return i.reportGate(ctx, o.Breaker)
	}
	return i.reportDependency(ctx, o.Breaker)
}

func (i *intake) reportDatabase(ctx context.Context, cause error) func(recovered bool) {
	began := time.Now()
	return i.begin(ctx, interruption{
		kind:     activity.Database,
		cause:    cause,
		logBegin: func() { i.log.ErrorContext(ctx, "database unavailable: intake paused", slog.Any("error", cause)) },
		logRecovery: func(staysPaused bool) {
			if after := slog.Duration("after", time.Since(began)); staysPaused {
				i.log.InfoContext(ctx, "database recovered: intake stays paused for another reason", after)
			} else {
				i.log.InfoContext(ctx, "database recovered: intake resumed", after)
			}
		},
	})
}

func (i *intake) reportGate(ctx context.Context, gate *breaker.Breaker) func(recovered bool) {
	log, cause, began := i.log.With(slog.String("dependency", gate.Name())), gateError(gate), time.Now()
	return i.begin(ctx, interruption{
		kind:  activity.Gate,
		cause: cause,
		gate:  gate,
		logBegin: func() {
			log.ErrorContext(ctx, "dependency unavailable: intake paused", slog.Any("error", cause), slog.Any("seen_as", gate.Cause()))
		},
		logRecovery: func(staysPaused bool) {
			if after := slog.Duration("after", time.Since(began)); staysPaused {
				log.InfoContext(ctx, "dependency recovered: intake stays paused for another reason", after)
			} else {
				log.InfoContext(ctx, "dependency recovered: intake resumed", after)
			}
		},
	})
}

// reportDependency reports an outage that delays only its own messages, and so is no interruption.
func (i *intake) reportDependency(ctx context.Context, b *breaker.Breaker) func(recovered bool) {
	log, began := i.log.With(slog.String("dependency", b.Name())), time.Now()
	endRecord := i.activity.PauseWithLatest(activity.Dependency, b.Name(), b.Cause)
	log.WarnContext(ctx, "dependency unavailable: its messages are waiting", slog.Any("seen_as", b.Cause()))
	return func(recovered bool) {
		if recovered {
			log.InfoContext(ctx, "dependency recovered: its messages resume", slog.Duration("after", time.Since(began)))
		}
		endRecord()
	}
}

// reportPause is the monitor's report of an operator's pause. The watcher of that pause logs it.
func (i *intake) reportPause(ctx context.Context) func(lifted bool) {
	return i.begin(ctx, interruption{kind: activity.Operator, cause: pause.ErrPaused})
}

// holdForOperator stops all sources when the watcher finds an operator's pause. The watcher calls lift after
// the resume.
func (i *intake) holdForOperator() (lift func() (staysPaused bool)) {
	release := i.monitor.Pause()
	i.causes.Add(1)
	return func() bool {
		release()
		return i.causes.Add(-1) > 0
	}
}

// reportLoss reports that the Kafka source of a group has stopped itself, and waits for a decision on lost commits.
func (i *intake) reportLoss(ctx context.Context, l lostcommits.Loss) (end func(decided bool)) {
	log := i.log.With(slog.String("group", l.Source))
	x := interruption{
		kind:  activity.LostCommits,
		cause: fmt.Errorf("%w since %s", errLostCommits, l.Since.UTC().Format(time.RFC3339)),
		logBegin: func() {
			log.ErrorContext(ctx, "database commits were lost in a failover or restore: intake paused; run semel recover")
		},
		logRecovery: func(staysPaused bool) {
			if staysPaused {
				log.InfoContext(ctx, "operator decided on the lost database commits: intake stays paused for another reason")
			} else {
				log.InfoContext(ctx, "operator decided on the lost database commits: intake resumed")
			}
		},
	}
	if l.NewTopicID {
		x.cause = fmt.Errorf("topic %q has a new id, and may have been recreated", l.Gap.Topic)
		x.logBegin = func() {
			log.ErrorContext(ctx, "Kafka topic ID changed, so the topic may have been recreated: intake paused; run semel recover")
		}
	}
	return i.begin(context.WithoutCancel(ctx), x)
}
