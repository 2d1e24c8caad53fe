// Package attempt runs one transaction: the claim, the work, COMMIT. It returns the result as a value.
// It decides nothing, repeats nothing and logs nothing. Start reading at [transaction.handle].
//
// A message's record is its entry in processed_messages, which the claim writes. Its row is its entry in
// inbox_messages, which only a stored message has. An [Item] is one message in an attempt, and a part is
// the state of an item in one transaction. The engine is Semel's own code in and below package inbox, as
// opposed to user code. docs/reference/glossary.md has the other terms.
package attempt

import (
	"context"
	"embed"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox/internal/result"
	"github.com/semel-go/semel/inbox/internal/route"
	"github.com/semel-go/semel/internal/msgrow"
	"github.com/semel-go/semel/internal/postgres/durable"
	"github.com/semel-go/semel/internal/postgres/primary"
	"github.com/semel-go/semel/internal/postgres/sqlfiles"
	"github.com/semel-go/semel/internal/provider/twopass"
	"github.com/semel-go/semel/internal/tables/dedupstore"
	"github.com/semel-go/semel/internal/tables/dlqstore"
	"github.com/semel-go/semel/internal/tables/stored"
)

//go:embed queries
var queries embed.FS

// readCommitted is the isolation level of the engine's own transactions. After such a transaction has
// waited for a key's lock, its next statement must see the writes of the previous holder.
var readCommitted = pgx.TxOptions{IsoLevel: pgx.ReadCommitted}

// Config is the part of inbox.Config that attempts need, with its defaults applied.
type Config struct {
	Pool     *primary.Pool
	Schema   string
	Consumer string
	Handler  handler.Func

	// SawOrdering receives the consumer's recorded ordering, or "", which each check of MaxStored returns too.
	SawOrdering func(ctx context.Context, recorded string)

	// Prepare may be nil. It gets no transaction.
	Prepare handler.Func

	// Shadow reports shadow mode, in which handlers also run for duplicates. The runner then refuses the
	// messages that reach a [handler.Prepared].
	Shadow bool

	// Serial makes each handler's transaction take the [serialLock].
	Serial bool

	TxOptions       pgx.TxOptions
	Codec           handler.Codec
	Route           route.Route
	DeadLetterOwner string

	HandlerTimeout   time.Duration
	WatchdogGrace    time.Duration
	LockTimeout      time.Duration
	StatementTimeout time.Duration

	MaxStored       int
	MaxStoredPerKey int

	// Describe returns the texts under which an error is stored.
	Describe func(error) []string
}

// Runner makes the attempts of one consumer. It is safe for concurrent use.
type Runner struct {
	// BatchTime is [maxBatchTime]. A test may raise it before the first attempt.
	BatchTime time.Duration

	cfg      Config
	consumer int32
	sql      sqlfiles.Set
	claims   dedupstore.Store // claims has the statements on processed_messages.
	letters  dlqstore.Store
	rows     *stored.Table    // rows has the statements on inbox_messages.
	barrier  *durable.Barrier // barrier waits for a synchronous standby, see standby.go.

	limits dedupstore.Limits // limits are the timeouts that a claim sets for locks and for an idle transaction.
	serial *serialLock       // serial is nil unless Config.Serial is set.

	handlerLock handlerLock

	// batchLockTimeout is in milliseconds. See [Runner.SetBatchLockTimeout].
	batchLockTimeout atomic.Int64

	// storeLimits apply when a message is stored. Their lock timeout is short, because a worker that
	// handles a stored copy locks the record until its handler ends.
	storeLimits dedupstore.Limits

	// [Runner.ReadSettings] sets these fields before the first attempt.
	poolSettings   []string // the settings of a connection before a handler changes them
	closedTx       pgx.Tx   // an ended transaction, which refuses every statement
	mayChangeCalls bool     // whether the pool's role may write to the ledger of calls

	// swapsSettings is set once a handler's settings, such as SET LOCAL ROLE, may have made a statement of the
	// engine fail. From then on, the statements that follow a handler run with poolSettings. See
	// [transaction.afterHandler].
	swapsSettings atomic.Bool

	room      room      // room caches whether the inbox is full.
	stepTypes stepTypes // stepTypes has the message types that need two passes, see prepared.go.
	permits   permits   // permits limits the handlers' concurrent transactions.
}

// New returns a runner. It does no I/O.
func New(cfg Config, rows *stored.Table) *Runner {
	// The server ends a transaction that is idle for longer than a handler may run. That frees the claim of a
	// frozen process.
	idle := cfg.HandlerTimeout + cfg.WatchdogGrace
	cfg.Handler = sealing(allowingSteps(keepingRouted(cfg.Handler), cfg.Shadow))
	sql := sqlfiles.Load(queries, cfg.Schema)
	return &Runner{
		BatchTime:   maxBatchTime,
		cfg:         cfg,
		consumer:    dedup.ConsumerID(cfg.Consumer),
		sql:         sql,
		serial:      newSerialLock(cfg, sql("lock_serial")),
		handlerLock: newHandlerLock(cfg, sql("lock_handlers")),
		claims:      dedupstore.New(cfg.Schema),
		letters:     dlqstore.New(cfg.Schema).WithCodec(cfg.Codec),
		rows:        rows,
		barrier:     durable.NewBarrier(cfg.Pool.Pool, cfg.StatementTimeout),
		limits:      dedupstore.NewLimits(cfg.LockTimeout, idle),
		storeLimits: dedupstore.NewLimits(min(cfg.LockTimeout, 100*time.Millisecond), idle),

		stepTypes: newStepTypes(),
	}
}

// Item is one message in an attempt. Its fields are grouped by their writer. The engine and the runner take
// turns in the goroutine that runs the message, so they need no lock.
type Item struct {
	// The engine sets this group when the message arrives. It does not change after the first attempt has begun.

	Message *handler.Message
	Hooks   Hooks

	// Row is set if the message is in the inbox, and Replay if that row replays a dead letter.
	Row    *stored.Row
	Replay *dlq.Letter

	// Ordered reports that the message keeps its place in its key, also after a failure.
	Ordered bool

	// FollowsLine reports that an unordered message must wait if an earlier message of its key is in a line.
	// See line.go.
	FollowsLine bool

	// OnlyOn, if set, is the server for which the message was read. Another server may lack
	// the commits of earlier messages, so the message must not run or be stored there.
	OnlyOn durable.Server

	// ReadFirst makes the runner look for a record before it stores the message, because a claim would
	// wait for a handler that is running for a copy.
	ReadFirst bool

	// CallersTx, if set, is the transaction in which the attempt runs. It then commits nothing.
	CallersTx pgx.Tx

	// The engine writes this group on arrival, and again later.

	// Identity is set before the first attempt, and is replaced in shadow mode or if the id is unusable. The
	// runner may replace it too: see position.go and repeated.go.
	Identity

	// SentAt is the message's time at the broker. If the message is so old that a purge may have deleted its
	// record, the result is TooOld. Zero turns that check off, as shadow mode does.
	SentAt time.Time

	// Context is replaced when the message enters a batch.
	Context context.Context //nolint:containedctx // an argument: each item of a batch has its own

	// The tracer writes this field when the message's span begins.

	// Trace, if set, is added to the message when it is stored.
	Trace handler.Headers

	// The policy decides this group between attempts. Both fields point into the engine's policy.History, which
	// the engine initialises on arrival and replaces with each decision.

	// Plan says what the next attempt does. The runner changes only Plan.Place, in [Runner.checkPlace].
	Plan *result.Plan

	// Failures counts the attempts that have failed.
	Failures *result.Failures

	// The runner writes this group during an attempt.

	// encoded is the payload as it is stored. It is kept for later attempts, because a codec may call a key
	// service.
	encoded msgrow.Payload

	// server answered the attempt's latest claim, or its read of the record. So it is set
	// before the handler runs.
	server durable.Server

	routing twopass.Routing
	txUse   TxUse

	// reachedRoute reports that an attempt in this process has reached a route of a Mux, and failuresAtRoute
	// counts the attempts that had failed before that one. See routed.go.
	reachedRoute    bool
	failuresAtRoute int

	handlerTime     time.Duration
	handlersStarted int
}

// HandlerTime returns how long the handlers of the latest transaction took. In a batch, the first item has it.
func (it *Item) HandlerTime() time.Duration { return it.handlerTime }

// HandlersStarted returns how many handlers the latest batch began. The first item has it.
func (it *Item) HandlersStarted() int { return it.handlersStarted }

// Routing returns the route that a [handler.Mux] chose in the latest handler that has succeeded.
func (it *Item) Routing() twopass.Routing { return it.routing }

// Identity is the id and content under which a message is claimed.
type Identity struct {
	ID          dedup.ID
	Text        pgtype.Text // Text is the readable id in the record. It may be NULL.
	Fingerprint pgtype.Int8

	// Variant, if set, comes from [handler.Message.Variant] or from a repeated id header (see repeated.go).
	// The fingerprints of different variants are not compared.
	Variant pgtype.Text

	// Alias is a second id of the message, or empty. See alias.go.
	Alias string

	// IgnoresLinks makes the message run even if a record under one of its other ids, such as Alias, shows
	// that it may be a copy. Shadow mode sets it.
	IgnoresLinks bool

	// FormerID, if set, is another id under which this very message may have become a dead letter. That
	// happens for a repeated header (see repeated.go), and for a CloudEvent that was stored in its envelope.
	FormerID dedup.ID

	// ByPosition, if set, is the identity that this very delivery has by its position. An old record may have it.
	// See position.go.
	ByPosition *Identity

	// ReusedID is the id under which the message arrived, if another message owns that id. For example,
	// it is set for a mismatch that runs under its [deadletters.MismatchID].
	ReusedID *dedup.ID

	// NewID is set for a replay whose message would get another id today.
	NewID *NewID

	// Surrogate reports that the message has no usable id, so only its dead letter is claimed.
	Surrogate bool

	// LacksID reports that the producer has sent no id, so the message runs under its position.
	LacksID bool

	// Rejection, if set, is the reason why the message must not be handled or stored.
	Rejection error

	// Known reports that the identity is set. ID cannot show that, because the nil UUID is a valid id.
	Known bool
}

// Hooks connect an attempt with user code. No method may panic.
type Hooks interface {
	// Call runs f and returns the zero result if it succeeds.
	Call(ctx context.Context, f handler.Func, tx pgx.Tx, msg *handler.Message) result.Result
	// Guard runs steps in one other goroutine, and returns the zero result if steps returns.
	// If user code calls runtime.Goexit, or is stuck after ctx has ended, steps never continues.
	Guard(ctx context.Context, steps func(Caller)) result.Result
	// AfterCommit runs the functions that the handler registered.
	AfterCommit(ctx context.Context, cause *handler.Cause)
	// Reached tells the consumer's observer that the attempt has reached p.
	Reached(ctx context.Context, p Point, attempt int)
}

// Caller runs the user code of an item within [Hooks.Guard].
type Caller interface {
	// Call runs f on the calling goroutine and returns the zero result if it succeeds.
	Call(ctx context.Context, it *Item, f handler.Func, tx pgx.Tx, msg *handler.Message) result.Result
}

// Point is a place in an attempt. The events of package inbox document each one.
type Point int8

// The points.
const (
	Claimed Point = iota
	Handled
	Leaving
	Storing
	Parking
	Committing
	Committed
)

// reach tells the observer that the item has reached p. At Storing and Parking no handler runs, so they
// report the number of the last failed attempt. The other points report the next number.
func (it *Item) reach(ctx context.Context, p Point) {
	attempt := it.Failures.Attempts
	if p != Storing && p != Parking {
		attempt++
	}
	it.Hooks.Reached(ctx, p, attempt)
}

func (r *Runner) entry(it *Item, outcome handler.Outcome) dedup.Entry {
	return dedup.Entry{ConsumerID: r.consumer, MessageID: it.ID, Fingerprint: it.Fingerprint, Text: it.Text, Variant: it.Variant, Outcome: outcome}
}

// timed bounds one round trip.
func (r *Runner) timed(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, r.cfg.StatementTimeout)
}

func (r *Runner) send(ctx context.Context, db stored.DB, b *pgx.Batch) error {
	ctx, cancel := r.timed(ctx)
	defer cancel()
	return db.SendBatch(ctx, b).Close()
}

// engineFailed is the result for an error of the engine's operation, or zero for nil.
func engineFailed(ctx context.Context, operation string, err error) result.Result {
	if err == nil {
		return result.Result{}
	}
	return result.Failure(ctx, result.EngineFailed, fmt.Errorf("%s: %w", operation, err))
}
