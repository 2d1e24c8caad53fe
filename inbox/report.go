package inbox

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox/internal/attempt"
	"github.com/semel-go/semel/inbox/internal/identity"
	"github.com/semel-go/semel/inbox/internal/policy"
	"github.com/semel-go/semel/inbox/internal/result"
	"github.com/semel-go/semel/internal/display"
	"github.com/semel-go/semel/internal/pace"
	"github.com/semel-go/semel/internal/postgres/sqlstate"
	"github.com/semel-go/semel/internal/provider/request"
	"github.com/semel-go/semel/internal/tables/activity"
)

// This file tells operators about the decisions of the policy and the outcomes of messages. It writes to
// the log, the counters of [Stats], the [Observer], and the activity: the tables that the console and
// semel show read.

// report passes an action on to the counters, the log, the observer and the poller. The engine calls it after
// each attempt. An action is Stalled after an error that looks like an outage although the database is
// available, or while another process makes the message's call: see internal/policy/database.go.
func (m *inflight) report(ctx context.Context, res result.Result, a policy.Action) {
	in := m.in
	m.recordAction(ctx, a)
	if a.Failed {
		in.counters.failedAttempts.Add(1)
	}
	if a.Refunded > 0 { // a dependency's outage has turned out to explain this many earlier failures
		in.counters.failedAttempts.Add(-int64(a.Refunded))
	}
	if a.Stalled && m.caller != policy.Store {
		// intake.stalled is the set of messages that have stalled since the last handled one. Many of them
		// point to a common fault, so each message must count only once. In shadow mode each delivery of a
		// copy gets a new ID, while lockedID keeps the original one. A message that has no id yet is counted
		// under a hash of its position or content.
		in.intake.stalled.count(in.counters.handled(), cmp.Or(m.lockedID, m.ID, identity.Surrogate(m.Message)))
	}
	if a.Stalled {
		m.reportStall(ctx, res, a)
	}
	if a.Note != 0 {
		m.reportNote(ctx, a)
	}
	if a.Letter != nil {
		m.announce(context.WithoutCancel(ctx), a.Letter)
	}
	if res.HidDeadlock && in.logged.hiddenDeadlock.Due() {
		m.log().WarnContext(ctx, "handler committed after a deadlock in a savepoint: its writes may be incomplete")
	}
	if res.Readied {
		in.queue.WakeFor(m.Plan.Delay)
	}
}

// reportStall logs why a message must be repeated although the probe of the database succeeds. One cause is
// a full disk. The probe does not notice it if Semel's own tables are on another disk, or have free pages.
func (m *inflight) reportStall(ctx context.Context, res result.Result, a policy.Action) {
	switch {
	case sqlstate.Is(res.Err, sqlstate.DiskFull):
		m.in.activity.Note(ctx, activity.Condition{Kind: activity.DiskFull, Reason: "a disk is full"}, res.Err)
		if m.in.logged.fullDisk.Due() {
			m.log().ErrorContext(ctx, "a disk of the database is full: retrying", slog.Any("error", res.Err))
		}
	case m.run != nil && !handler.IsInFlight(res.Err) && m.run.interruptions.stallLog.Due():
		m.log().WarnContext(ctx, "engine statement failed although the database is available: retrying", slog.Any("error", a.Err))
	}
}

// reportNote logs or counts the event that the policy has noted in an action.
func (m *inflight) reportNote(ctx context.Context, a policy.Action) {
	cause := slog.Any("error", a.Err)
	switch a.Note {
	case policy.AttemptFailed:
		number, delay := slog.Int("attempt", m.Failures.Attempts), slog.Duration("retry_in", a.After)
		switch a.Kind {
		case policy.RetryHere:
			m.log().WarnContext(ctx, "attempt failed", number, delay, cause)
		case policy.RetryInPlace:
			m.log().WarnContext(ctx, "attempt failed: all later messages wait for the next one",
				number, delay, slog.Int("attempts_left", a.AttemptsLeft), m.failingFor(), cause)
		default:
			m.log().WarnContext(ctx, "attempt failed: the message waits in the inbox for the next one",
				number, delay, slog.Int("attempts_left", a.AttemptsLeft), m.failingFor(), cause)
		}
		m.in.observe(ctx, Event{Kind: AttemptFailed, Message: m.Message, Attempt: m.Failures.Attempts, Err: a.Err, Delay: a.After})
	case policy.Rerun:
		m.in.counters.reruns.Add(1)
	case policy.TooOld:
		m.in.counters.tooOld.Add(1)
	case policy.LeftToOthers:
		m.log().WarnContext(ctx, "no handler here for this message of the inbox: left to other processes", cause)
	case policy.InboxFull:
		m.log().ErrorContext(ctx, "inbox is full: the message waits, and its source with it", cause)
	case policy.HandlerCommitted: // the only trace, if the dead letter is never written
		m.log().ErrorContext(ctx, "handler committed the engine's transaction")
	case policy.Unrecordable:
		m.log().ErrorContext(ctx, "message cannot be recorded although the database is available: it stays unacknowledged", cause)
	case policy.CommonFault:
		if m.run != nil {
			m.run.interruptForStalls(ctx, a.Err)
		} else {
			m.log().ErrorContext(ctx, "many messages in a row fail although the database is available", cause)
		}
	}
}

// reportWait tells operators about a wait in memory that holds up other keys, until the caller calls end.
// There are two such waits: for the one breaker that all names beyond a transport's MaxBreakers share, and
// the long wait of a serial consumer.
func (m *inflight) reportWait(a policy.Action) (end func()) {
	if a.Breaker != nil && a.Breaker.Name() == request.SharedName {
		return m.in.activity.Wait(activity.SharedBreaker, request.SharedName)
	}
	if m.causesStandstill(a) {
		return m.in.activity.Wait(activity.Standstill, fmt.Sprintf("message %.64s: %v", cmp.Or(m.derivedID(), m.loggedID()), a.Err))
	}
	return func() {}
}

// announce reports a committed dead letter.
func (m *inflight) announce(ctx context.Context, letter *dlq.Letter) {
	cause, id := m.Plan.Err, slog.Int64("dead_letter", letter.ID)
	if letter.Reason == dlq.Mismatch {
		cause = errors.New(letter.Errors[0])
	}
	m.log().ErrorContext(ctx, "message is dead: dead letter written",
		id, slog.String("reason", string(letter.Reason)), slog.Int("attempts", m.Failures.Attempts), m.failingFor(), slog.Any("error", cause))
	m.in.observe(ctx, Event{Kind: DeadLettered, Message: m.Message, Attempt: m.Failures.Attempts, Reason: string(letter.Reason), Err: cause})
	if notify := m.in.cfg.OnDeadLetter; notify != nil {
		if err := recovered(func() { notify(ctx, letter) }); err != nil {
			m.log().ErrorContext(ctx, "OnDeadLetter panicked: the dead letter stays written", id, slog.Any("error", err))
		}
	}
}

// reportHolder logs the database session that holds a lock which the message needs, and reports whether
// there is such a session. If the search fails, it assumes so.
func (m *inflight) reportHolder(ctx context.Context) bool {
	session, err := m.in.runner.FindHolder(ctx, &m.Item)
	switch {
	case ctx.Err() != nil:
	case err != nil:
		m.log().ErrorContext(ctx, "message waits, and the search for a session that holds it failed", slog.Any("error", err))
	case session != "":
		m.log().ErrorContext(ctx, "message waits for another database session", slog.String("session", result.Printable(session)))
	}
	return err != nil || session != ""
}

// eventAt maps each point of an attempt to its event.
var eventAt = [...]EventKind{
	attempt.Claimed: Claimed, attempt.Handled: Handled, attempt.Leaving: Leaving, attempt.Storing: Storing,
	attempt.Parking: Parking, attempt.Committing: Committing, attempt.Committed: Committed,
}

// Reached implements [attempt.Hooks].
func (m *inflight) Reached(ctx context.Context, p attempt.Point, number int) {
	if p == attempt.Claimed {
		m.resetTooOld()
	}
	m.in.observe(ctx, Event{Kind: eventAt[p], Message: m.Message, Attempt: number})
}

// resetTooOld restarts the count of messages in a row that were too old ([Config.TooOld]), unless that
// count has halted the source.
func (m *inflight) resetTooOld() {
	halted := m.run != nil && m.run.interruptions.halted.Load()
	if !halted && m.tooOld().Load() != 0 {
		m.tooOld().Store(0)
	}
}

func (m *inflight) failingFor() slog.Attr {
	return slog.Duration("failing_for", m.Failures.Last.Sub(m.Failures.First).Round(time.Millisecond))
}

func (m *inflight) log() *slog.Logger {
	log := m.in.cfg.Logger.With(slog.String("consumer", m.in.consumer),
		slog.String("message_id", m.loggedID()), slog.String("message_type", result.Printable(m.Message.Type)))
	if id := m.derivedID(); id != "" {
		return log.With(slog.String("derived_id", id))
	}
	return log
}

func (in *Inbox) log() *slog.Logger { return in.cfg.Logger.With(slog.String("consumer", in.consumer)) }

// logLimits limits the log lines that every message could cause.
type logLimits struct {
	fullDisk, untyped, sameName pace.Throttle
	hiddenDeadlock, lostPlace   pace.Throttle
	missingID, groupAsEntity    sync.Once
	skippedTypes                display.TypeLog

	// keys watches for a message with a key, and txUses for one whose handler uses its transaction.
	keys, txUses firstMessages
}

// firstMessages watches the first messages of a process for a property. It is safe for concurrent use.
type firstMessages struct {
	found   atomic.Bool
	lacking atomic.Int64
}

// allLack counts a message. It reports true exactly once: at the n-th message, if none of them has had the
// property.
func (m *firstMessages) allLack(hasProperty bool, n int64) bool {
	if m.found.Load() {
		return false
	}
	if hasProperty {
		m.found.Store(true)
		return false
	}
	return m.lacking.Add(1) == n
}

// FlushActivity writes the recorded activity without waiting for the next periodic write.
// It first checks for lost commits, because the evidence for them is in this process's memory; see
// [Stats.Losses].
// It also writes back an operator's pause that a restore has removed.
// Run and Work do all this when they return. A program without them calls it before it exits.
// After an error the activity stays buffered. It is safe for concurrent use.
func (in *Inbox) FlushActivity(ctx context.Context) error {
	// A consumer that has not passed its start checks has handled no message. It may still have an alarm to
	// write, because a refused webhook raises one without running those checks.
	if !in.startup.Passed() && !in.activity.HasAlarms() {
		return nil
	}
	in.intake.pause.Leave(ctx)
	in.losses.LastCheck(ctx)
	if err := in.activity.Flush(ctx); err != nil {
		return fmt.Errorf("consumer %q: %w", in.consumer, err)
	}
	return nil
}

func (m *inflight) subject() activity.Subject {
	return activity.Subject{ID: m.ID, Message: m.Message, Attempt: m.Failures.Attempts}
}

// countOutcome counts an outcome in the stats and in the activity.
func (m *inflight) countOutcome(ctx context.Context, outcome handler.Outcome) {
	m.in.counters.outcomes[outcome].Add(1)
	m.in.activity.Settled(ctx, m.subject(), outcome)
	m.noteNoEffect(ctx, outcome)
	if outcome == handler.Processed {
		m.noteKey(ctx)
		m.noteTxUse(ctx)
	}
	if outcome == handler.Stored {
		m.resetTooOld()
		m.warnOfLostPlace(ctx, cmp.Or(m.Plan.Err, errBehindStored))
	}
}

// recordAction adds a failed attempt or a dead letter to the activity. A first attempt that only asks for a
// delay is not counted as a failure there.
func (m *inflight) recordAction(ctx context.Context, a policy.Action) {
	if a.Failed {
		record := m.in.activity.Failed
		if _, asked := handler.RetryDelay(a.Err); asked && m.Failures.Attempts == 1 {
			record = m.in.activity.AskedToWait
		}
		record(ctx, m.subject(), a.Err)
	}
	if a.Letter != nil {
		m.in.activity.Died(ctx, m.subject(), m.Plan.Err, m.Replay != nil)
	}
}

// loggedID returns the id for a log line: the producer's id, or else the claimed one.
func (m *inflight) loggedID() string {
	if m.Message.ID == "" && m.Known {
		return m.ID.String()
	}
	return result.Printable(m.Message.ID)
}

// derivedID returns the readable result of Config.ID, for a message whose loggedID is only the hash of that
// result. Otherwise it returns "". That includes a stored message, whose row lacks the text.
func (m *inflight) derivedID() string {
	if m.in.cfg.ID == nil || m.Message.ID != "" || !m.Text.Valid {
		return ""
	}
	return result.Printable(m.Text.String)
}

// reportOverruled counts and logs a message that would not run without shadow mode.
func (m *inflight) reportOverruled(ctx context.Context, action policy.Action) {
	log, counter := m.log(), &m.in.counters.shadowRejected
	if action.Outcome == handler.Duplicate {
		counter = &m.in.counters.shadowDuplicates
	} else if action.Err != nil {
		log = log.With(slog.Any("error", action.Err))
	}
	counter.Add(1)
	log.InfoContext(ctx, "shadow mode: message runs although it would be skipped", slog.String("would_be", action.Outcome.String()))
}

// warnOfMissingID warns once in a process of a message that is identified by its position.
func (m *inflight) warnOfMissingID() {
	m.in.logged.missingID.Do(func() {
		m.in.log().Warn("messages without an id are identified by position: resent copies and mirrored topics count as new messages",
			slog.String("topic", result.Printable(m.Message.Origin.Topic)))
	})
}
