package attempt

import (
	"context"
	"embed"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox/internal/result"
	"github.com/semel-go/semel/internal/postgres/durable"
	"github.com/semel-go/semel/internal/postgres/sqlfiles"
	"github.com/semel-go/semel/internal/tables/dedupstore"
	"github.com/semel-go/semel/internal/tables/dlqstore"
	"github.com/semel-go/semel/internal/tables/stored"
)

//go:embed queries
var queries embed.FS

// readCommitted is the isolation level of the engine's own transactions. After such a transaction has
// waited for a key's lock, its next statement must see the writes of the previous holder.
var readCommitted = pgx.TxOptions{IsoLevel: pgx.ReadCommitted}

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
	barrier  *durable.Barrier // barrier waits for a synchronous standby, see [Runner.Confirm].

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
	stepTypes stepTypes // stepTypes has the message types that need two passes, see [Runner.handleAlone].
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
