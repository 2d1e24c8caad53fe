package inbox

import (
	"context"
	"log/slog"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
)

// Config is everything about a consumer that has a default. The zero value is
// ready to use. It is copied by [New] and never written to.
type Config struct {
	// Schema is the schema that holds Semel's tables. Defaults to
	// [schema.Default], "semel".
	Schema string

	// Workers is how many handlers run at once. Defaults to the pool's size
	// minus 2, at least 1, so that handlers can never starve the engine's own
	// writes; a higher value is an error.
	Workers int

	// HandlerTimeout is how long one attempt may take, Prepare and handler
	// each. Its end cancels the context and fails the attempt. Defaults to 30 s.
	HandlerTimeout time.Duration

	// WatchdogGrace is how long after its context ended a handler may still
	// take to return. Then its connection is closed, the attempt has failed,
	// and its goroutine is counted as stuck. Defaults to 5 s.
	WatchdogGrace time.Duration

	// DrainTimeout is how long running handlers may finish after Run's context
	// ended, before they are cancelled. Defaults to 30 s.
	DrainTimeout time.Duration

	// LockTimeout bounds the wait of a claim for a copy that another process
	// is handling; the message then waits without a worker and tries again.
	// Defaults to 2 s.
	LockTimeout time.Duration

	// StatementTimeout bounds each round trip of the engine's own statements,
	// and its wait for a connection of the pool; a database that accepts and
	// never answers is an outage too. COMMIT may take as long as a handler.
	// Defaults to 10 s.
	StatementTimeout time.Duration

	// QuickAttempts is how many attempts a message gets in place; they hold up
	// what follows of its key, and nothing else. Then it is stored, and its source
	// goes on; see Retry. Defaults to 3, or to Retry.Attempts if that is less.
	QuickAttempts int

	// QuickDelay and QuickMaxDelay shape the pause between quick attempts: the
	// n-th is drawn evenly from 0 to min(QuickMaxDelay, QuickDelay·2ⁿ).
	// Default to 50 ms and 1 s.
	QuickDelay    time.Duration
	QuickMaxDelay time.Duration

	// Retry is the schedule of all attempts.
	Retry Retry

	// RetryOf, if set, returns the schedule for an error: what is zero in it is as
	// in Retry. It is asked with each failed attempt.
	//
	// Each distinct schedule counts its own attempts and its own age, also across
	// processes. The largest Attempts and the largest MaxAge among the schedules of
	// a message's errors bound its totals.
	RetryOf func(err error) Retry

	// Ordering is what messages of one key wait for. Defaults to [PerKey].
	Ordering Ordering

	// MaxStored bounds the messages that the inbox holds for this consumer, as far
	// as a look every few seconds can, and MaxStoredPerKey those of one key that
	// wait in order. When it is full, [Inbox.Store] returns [ErrFull], and what a
	// source delivers waits in this process, so that its source is held up. Default
	// to 10,000,000 and 100,000; negative is without bound.
	MaxStored       int
	MaxStoredPerKey int

	// Lease is for how long a worker holds the messages that it took from the
	// inbox. It renews them, but for one that is being handled; after a crash they
	// wait that long. Where it is much shorter than an attempt, another worker may
	// take a message before its failure is noted, and that attempt is not counted.
	// Defaults to 60 s, or to twice HandlerTimeout if that is more.
	Lease time.Duration

	// WorkAhead is how many messages a worker takes from the inbox before there
	// are workers free for them. Defaults to four times Workers, at least 16.
	WorkAhead int

	// OutageMaxDelay is the longest pause between two looks at a database that
	// is away. Defaults to 5 s.
	OutageMaxDelay time.Duration

	// Gates are the breakers of dependencies that the consumer cannot do without.
	// While one is not closed, Run and Work start nothing but one message now and
	// then, to try it, and their sources are paused; [Inbox.Process] returns a
	// [DependencyError], and [Inbox.Store] stores as ever. Of any other breaker only
	// those messages wait that met it.
	Gates []*breaker.Breaker

	// MaxPayload is the largest payload, in bytes, that is handled; a larger
	// one goes to the dead letters. Defaults to 16 MB.
	MaxPayload int

	// MaxInFlight bounds the messages, and MaxInFlightBytes their payloads,
	// that one Run holds at a time. Default to 10,000 and 64 MB.
	MaxInFlight      int
	MaxInFlightBytes int

	// TxOptions begin the handler's transaction. Defaults to the database's
	// own. Read-only is an error: the claim is a write.
	TxOptions pgx.TxOptions

	// Prepare, if set, runs before the transaction begins and on no
	// connection, for calls to the outside. Its error means what a handler's
	// does. It runs again with each attempt. What it finds out it can hand to the
	// handler: [handler.Cause.Keep].
	Prepare func(ctx context.Context, msg *handler.Message) error

	// ID, if set, says under which id a message is claimed: a natural key of
	// the payload, for producers without usable ids. An error is a bad id.
	ID func(msg *handler.Message) (string, error)

	// BadID is what happens to a message without a usable id. Defaults to
	// [BadIDDeadLetter].
	BadID BadIDPolicy

	// Fingerprint, if set, returns the part of a message that is the same in
	// every copy of it (a resend may carry a new delivery time). Returning nil
	// compares nothing. Defaults to type and payload, or of that what the source says
	// is stable ([handler.Message]).
	Fingerprint func(msg *handler.Message) []byte

	// Mismatch is what happens to a message whose id was seen with another
	// fingerprint. Defaults to [MismatchDeadLetter].
	Mismatch MismatchPolicy

	// Retention is how long the record of a handled message is kept. Run and Work
	// purge older ones now and then, in small steps, one process of all that run the
	// consumer. A copy that comes later is handled again, so it must be longer
	// than every way by which an id can come back; at least
	// [dedup.MinRetention]. Negative, as [KeepForever], purges nothing.
	// Defaults to 14 days.
	Retention time.Duration

	// TooOld is what happens to a message that nobody can tell any more whether
	// it was handled: its broker's time ([handler.Origin]) is before what was
	// purged. For topics with history, which are read from their beginning, see
	// [TooOldRun]. Defaults to [TooOldDeadLetter].
	TooOld TooOldPolicy

	// DeadLetterOwner is who looks after new dead letters of this consumer, until
	// somebody assigns them. Defaults to nobody.
	DeadLetterOwner string

	// OnDeadLetter, if set, is called with each dead letter once it is committed:
	// to call a person. It is called on the path of the message, so it must return
	// soon; a panic in it is logged and harms nothing. A crash in between loses the
	// call, never the letter.
	OnDeadLetter func(ctx context.Context, letter *dlq.Letter)

	// DeadLetterRetention is how long a dead letter is kept after it was resolved
	// or discarded; then it is deleted. DeadLetterRedactAfter is when its payload
	// and the values of its headers are deleted; the row stays. Neither ever
	// touches an open one. Zero: for ever.
	DeadLetterRetention   time.Duration
	DeadLetterRedactAfter time.Duration

	// Codec, if set, encodes every payload that is stored: in the inbox, in dead
	// letters, and in the events of DeadLetterRoute, whose relay needs it then. What
	// was stored before is read as it is. See the package comment.
	Codec handler.Codec

	// DeadLetterRoute, if set, has the broker told of dead letters too: each is
	// also an event of this aggregate type in the outbox, written in the same
	// transaction. A relay whose publisher routes by [outbox.AggregateType] sends it
	// to the topic or exchange of that name. See the package comment.
	DeadLetterRoute string

	// Observer, if set, is told what the engine does.
	Observer Observer

	// Logger defaults to [slog.Default].
	Logger *slog.Logger
}

// BadIDPolicy says what happens to a message without a usable id.
type BadIDPolicy int

const (
	// BadIDDeadLetter sends it to the dead letters, reason bad_id, with one
	// exception. If the message carries no id at all and [Config.ID] is nil, it is
	// handled once under its position in the source (Kafka: topic id, partition,
	// offset). A resent or mirrored copy has another position and is handled again.
	BadIDDeadLetter BadIDPolicy = iota

	// BadIDPosition handles it under its position in the source (Kafka: topic
	// id, partition, offset). This guards against redelivery only: a copy that
	// the producer sent again is handled again. Without a position the message
	// goes to the dead letters.
	//
	// It records positions in another form than the other policies. Drain the
	// consumer before you change to or from it, or a redelivery is handled again.
	BadIDPosition

	// BadIDRequire sends it to the dead letters, reason bad_id, without exception.
	BadIDRequire
)

// MismatchPolicy says what happens to a message whose id was seen with another
// payload.
type MismatchPolicy int

const (
	// MismatchDeadLetter writes one dead letter for each differing payload.
	MismatchDeadLetter MismatchPolicy = iota

	// MismatchSkip counts it and acknowledges it.
	MismatchSkip
)

// TooOldPolicy says what happens to a message that is older than what the
// consumer still remembers.
type TooOldPolicy int

const (
	// TooOldDeadLetter sends it to the dead letters, reason too_old. Many in a
	// row pause the source instead.
	TooOldDeadLetter TooOldPolicy = iota

	// TooOldRun handles it, as a message that was never seen.
	TooOldRun
)
