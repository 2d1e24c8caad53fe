package inbox

import (
	"context"
	"errors"
	"log/slog"
	"runtime/debug"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox/internal/attempt"
	"github.com/semel-go/semel/inbox/internal/policy"
	"github.com/semel-go/semel/internal/brokers/producers"
	"github.com/semel-go/semel/internal/display"
	"github.com/semel-go/semel/internal/msgrow"
	"github.com/semel-go/semel/internal/pace"
	"github.com/semel-go/semel/internal/provider/request"
	"github.com/semel-go/semel/internal/redact"
	"github.com/semel-go/semel/internal/tables/activity"
)

// reporter tells operators about messages. It writes to the log, the counters of [Stats], the [Observer], and
// the activity: the tables that the console and semel show read. It changes no message, and decides nothing.
// It is safe for concurrent use.
type reporter struct {
	consumer string
	cfg      *Config

	// needsKeys reports that the user has chosen an ordering which orders nothing without keys.
	needsKeys bool
	activity  *activity.Recorder

	counters counters
	noEffect noEffectWatch
	logged   logLimits
}

func (r *reporter) log() *slog.Logger { return r.cfg.Logger.With(slog.String("consumer", r.consumer)) }

// logOf returns the logger for lines about one message.
func (r *reporter) logOf(it *attempt.Item) *slog.Logger {
	log := r.cfg.Logger.With(slog.String("consumer", r.consumer),
		slog.String("message_id", loggedID(it)), slog.String("message_type", forLog(it.Message.Type)))
	if id := r.derivedID(it); id != "" {
		log = log.With(slog.String("derived_id", id))
	}

	// Without a producer's id, message_id is a hash, by which an operator cannot find the record in the broker.
	if from := it.Message.Origin; it.Message.ID == "" && from.Position != "" {
		log = log.With(slog.String("topic", forLog(from.Topic)),
			slog.Int("partition", int(from.Partition)), slog.Int64("offset", from.Offset))
	}
	return log
}

// observe passes an event to [Config.Observer]. It recovers from a panic of the observer, which would leak
// the connection of an open transaction.
func (r *reporter) observe(ctx context.Context, e Event) {
	if r.cfg.Observer == nil {
		return
	}
	defer func() {
		if value := recover(); value != nil {
			r.cfg.Logger.ErrorContext(ctx, "observer panicked", slog.String("consumer", r.consumer),
				slog.String("event", e.Kind.String()), slog.String("panic", redact.Panic(value)), slog.String("stack", string(debug.Stack())))
		}
	}()
	e.Consumer = r.consumer
	r.cfg.Observer.Observe(ctx, e)
}

// countOutcome counts an outcome in the stats and in the activity.
func (r *reporter) countOutcome(ctx context.Context, it *attempt.Item, outcome handler.Outcome) {
	r.counters.outcomes[outcome].Add(1)
	r.activity.Settled(ctx, subjectOf(it), outcome)
	r.noteNoEffect(ctx, it, outcome)
	if outcome == handler.Processed {
		r.noteKey(ctx, it)
		r.noteTxUse(ctx, it)
	}
}

// countAction counts a failed attempt or a dead letter. In the activity, a first attempt that only asks for a
// delay is not counted as a failure.
func (r *reporter) countAction(ctx context.Context, it *attempt.Item, a policy.Action) {
	if a.Failed {
		r.counters.failedAttempts.Add(1)
		record := r.activity.Failed
		if _, asked := handler.RetryDelay(a.Err); asked && it.Failures.Attempts == 1 {
			record = r.activity.AskedToWait
		}
		record(ctx, subjectOf(it), a.Err)
	}
	if a.Refunded > 0 { // a dependency's outage has turned out to explain this many earlier failures
		r.counters.failedAttempts.Add(-int64(a.Refunded))
	}
	if a.Letter != nil {
		r.activity.Died(ctx, subjectOf(it), it.Plan.Err, it.Replay != nil)
	}
}

// note logs or counts the event that the policy has noted in an action.
func (r *reporter) note(ctx context.Context, it *attempt.Item, a policy.Action) {
	cause := slog.Any("error", a.Err)
	switch a.Note {
	case policy.AttemptFailed:
		level, number, delay := levelOfFailure(it, a.Err), slog.Int("attempt", it.Failures.Attempts), slog.Duration("retry_in", a.After)
		switch a.Kind {
		case policy.RetryHere:
			r.logOf(it).Log(ctx, level, "attempt failed", number, delay, cause)
		case policy.RetryInPlace: // it holds up all other messages, so it is never routine
			r.logOf(it).WarnContext(ctx, "attempt failed: retrying after backoff; all later messages are blocked meanwhile",
				number, delay, slog.Int("attempts_left", a.AttemptsLeft), failingFor(it), cause)
		default:
			r.logOf(it).Log(ctx, level, "attempt failed: the message is in the inbox and will be retried after backoff",
				number, delay, slog.Int("attempts_left", a.AttemptsLeft), failingFor(it), cause)
		}
		r.observe(ctx, Event{Kind: AttemptFailed, Message: it.Message, Attempt: it.Failures.Attempts, Err: a.Err, Delay: a.After})
	case policy.Rerun:
		r.counters.reruns.Add(1)
	case policy.TooOld:
		r.counters.tooOld.Add(1)
	case policy.LeftToOthers:
		r.logOf(it).WarnContext(ctx, "no handler for this message type in this process: leaving it in the inbox for other processes", cause)
	case policy.InboxFull:
		r.logOf(it).ErrorContext(ctx, "inbox is full: this message and its source are blocked until there is room", cause)
	case policy.HandlerCommitted: // the only trace, if the dead letter is never written
		r.logOf(it).ErrorContext(ctx, "handler committed Semel's transaction")
	case policy.Unrecordable:
		r.logOf(it).ErrorContext(ctx, "cannot identify, store or dead-letter the message although the database is reachable: leaving it unacknowledged", cause)
	case policy.CommonFault:
		r.logOf(it).ErrorContext(ctx, "many consecutive messages failed although the database is reachable", cause)
	}
}

// quietWait is how long a message may wait at its handler's request before the log warns of it.
const quietWait = 3 * time.Minute

// levelOfFailure returns Info while a handler only says "not yet", as for a webhook that has overtaken its order.
func levelOfFailure(it *attempt.Item, err error) slog.Level {
	_, asked := handler.RetryDelay(err)
	isFromProvider := request.Status(err) != 0 || breaker.Of(err) != nil
	if asked && !isFromProvider && it.Failures.Last.Sub(it.Failures.First) < quietWait {
		return slog.LevelInfo
	}
	return slog.LevelWarn
}

// deadLetter reports a committed dead letter.
func (r *reporter) deadLetter(ctx context.Context, it *attempt.Item, letter *dlq.Letter) {
	cause, id := it.Plan.Err, slog.Int64("dead_letter", letter.ID)
	if letter.Reason == dlq.Mismatch {
		cause = errors.New(letter.Errors[0])
	}
	r.logOf(it).ErrorContext(ctx, "message dead-lettered",
		id, slog.String("reason", string(letter.Reason)), slog.Int("attempts", it.Failures.Attempts), failingFor(it), slog.Any("error", cause))
	r.observe(ctx, Event{Kind: DeadLettered, Message: it.Message, Attempt: it.Failures.Attempts, Reason: string(letter.Reason), Err: cause})
	if notify := r.cfg.OnDeadLetter; notify != nil {
		own := *letter // notify may pass it to another goroutine
		own.Message = new(msgrow.Copy(letter.Message))
		if err := recovered(func() { notify(ctx, &own) }); err != nil {
			r.logOf(it).ErrorContext(ctx, "OnDeadLetter panicked: the dead letter is saved", id, slog.Any("error", err))
		}
	}
}

// overruled counts and logs a message that would not run without shadow mode.
func (r *reporter) overruled(ctx context.Context, it *attempt.Item, action policy.Action) {
	log, counter := r.logOf(it), &r.counters.shadowRejected
	if action.Outcome == handler.Duplicate {
		counter = &r.counters.shadowDuplicates
	} else if action.Err != nil {
		log = log.With(slog.Any("error", action.Err))
	}
	counter.Add(1)
	log.InfoContext(ctx, "shadow mode: running a message that would otherwise be skipped", slog.String("would_be", action.Outcome.String()))
}

// warnOfMissingID warns once in a process of a message that is identified by its position.
func (r *reporter) warnOfMissingID(it *attempt.Item) {
	r.logged.missingID.Do(func() {
		r.log().Warn("messages without an id are identified by position: resent messages and those of mirrored topics count as new",
			slog.String("topic", forLog(it.Message.Origin.Topic)))
	})
}

// noteKey records whether a processed message had a key, if the user has chosen an ordering that needs one.
func (r *reporter) noteKey(ctx context.Context, it *attempt.Item) {
	if !r.needsKeys || it.Message.Origin.Transport == producers.Timer {
		return
	}

	// allLack counts this message. It is true only once: when the first ManyKeyless messages have all had no key.
	if r.logged.keys.allLack(it.Ordered, activity.ManyKeyless) {
		r.log().WarnContext(ctx, "no message so far has had a key: the Ordering setting has no effect", slog.String("ordering", r.cfg.Ordering.String()))
	}

	// Only Strict also reports missing keys to operators. A user may choose ViaInbox just to answer a source
	// quickly, and then needs no keys.
	if r.cfg.Ordering != Strict {
		return
	}

	// A condition without a reason stands for a success, which ends a series of messages without a key.
	// Routine says that a healthy consumer may also receive such messages all day.
	c := activity.Condition{Kind: activity.Unordered}
	if !it.Ordered {
		c.Reason, c.Routine = activity.NoKey, true
	}
	r.activity.Note(ctx, c, nil)
}

// forLog returns a printable copy of a message's text. A log handler may export it after the message's caller
// has reused that memory.
func forLog(text string) string { return strings.Clone(msgrow.Printable(text)) }

// loggedID returns the id for a log line: the producer's id, or else the claimed one.
func loggedID(it *attempt.Item) string {
	if it.Message.ID == "" && it.Known {
		return it.ID.String()
	}
	return forLog(it.Message.ID)
}

// derivedID returns the readable result of Config.ID, for a message whose loggedID is only the hash of that
// result. Otherwise it returns "". That includes a stored message, whose row lacks the text.
func (r *reporter) derivedID(it *attempt.Item) string {
	if r.cfg.ID == nil || it.Message.ID != "" || !it.Text.Valid {
		return ""
	}
	return forLog(it.Text.String)
}

func failingFor(it *attempt.Item) slog.Attr {
	return slog.Duration("failing_for", it.Failures.Last.Sub(it.Failures.First).Round(time.Millisecond))
}

func subjectOf(it *attempt.Item) activity.Subject {
	return activity.Subject{ID: it.ID, Message: it.Message, Attempt: it.Failures.Attempts}
}

// logLimits limits the log lines that every message could cause.
type logLimits struct {
	fullDisk, untyped, sameName pace.Throttle
	lostPlace                   pace.Throttle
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
