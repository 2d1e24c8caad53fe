package attempt

import (
	"context"
	"iter"
	"net"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox/internal/result"
	"github.com/semel-go/semel/internal/control"
	"github.com/semel-go/semel/internal/postgres/primary"
	"github.com/semel-go/semel/internal/postgres/sqlstate"
	"github.com/semel-go/semel/internal/tables/stored"
)

// transaction is one database transaction, for a single message or a batch. It is never reused, because
// an abandoned handler may keep references into it.
type transaction struct {
	pgx.Tx
	runner *Runner

	// conn is nil before the claim and after the end.
	conn *primary.Conn

	// socket belongs to conn. It carries the deadlines, and is safe to close beside a stuck handler.
	socket net.Conn

	// hasPermit reports that the transaction holds one of the runner's [permits], which limit how many
	// handlers have a transaction at the same time.
	hasPermit bool

	// parts has one element for each item. For a single item it points to single, which
	// saves an allocation.
	parts  []part
	single [1]part

	reader receiptReader // reader reads the results of the claim's round trip.
	batch  batch         // batch matters only with several parts.

	// The claim marks its transaction by turning on a PostgreSQL setting, markerSetting, until that transaction
	// ends. trustsMarker reports that the setting was off before the claim. Only then does the value "on" prove
	// that the claim's transaction is still open. See [markerSetting].
	trustsMarker bool
}

// part is the state of one item in a transaction.
type part struct {
	*Item
	receipt        // receipt identifies the item's claim.
	checks  checks // checks has the answers of the reads that follow the claim.

	// row is inserted together with the claim if the plan is to store. put is the result.
	row *stored.NewRow
	put stored.PutResult

	// removed reports that the item's row has left the inbox, and readied that the next row
	// of its key became ready.
	removed, readied bool

	// leavesWithBatch reports that [transaction.leaveTogether] removes the item's ordered row.
	leavesWithBatch bool

	// own is the attempt's copy of the message. It and the message of cause are set when
	// user code first runs, see [part.ownMessage].
	own handler.Message

	// secondPass reports that the attempt's first transaction has reached a [handler.Prepared].
	// prepared is set after Config.Prepare, for such a second pass. See [Runner.handleAlone].
	secondPass bool
	prepared   *afterPrepare

	// User code gets cause in its context, and forHandler as its transaction. state records how the handler
	// uses that transaction.
	cause      handler.Cause
	forHandler handlerTx
	state      txState

	// causes is the array behind state.causes, which saves an allocation.
	causes [1]*handler.Cause

	// txEnd is the context of the handler, and of a function that it has postponed. If they write an outbox
	// event, txEnd keeps the wake-up of the relays until [transaction.wakeRelays].
	txEnd control.TxEnd

	// ctx is the item's context in a batch. It is not set for a single message.
	ctx batchContext

	// record is the existing record of a message that a batch could not claim. Its handler does not run.
	record dedup.Seen
}

func (r *Runner) newTransaction(items ...*Item) *transaction {
	tx := &transaction{runner: r}
	tx.parts = tx.single[:]
	if len(items) > 1 {
		tx.parts = make([]part, len(items))
	}
	for i, it := range items {
		tx.parts[i].Item = it
		tx.parts[i].cause = handler.Cause{Consumer: r.cfg.Consumer, MessageID: it.ID, Attempt: it.Failures.Attempts + 1, Replay: it.Replay != nil}
	}
	return tx
}

func (tx *transaction) isBatch() bool { return len(tx.parts) > 1 }

// claimed yields the parts, each with its context, without the duplicates of a batch.
func (tx *transaction) claimed(ctx context.Context) iter.Seq2[context.Context, *part] {
	return func(yield func(context.Context, *part) bool) {
		for i := range tx.parts {
			p, own := &tx.parts[i], ctx
			if tx.isBatch() {
				own = &p.ctx
			}
			if !p.record.Found && !yield(own, p) {
				return
			}
		}
	}
}

// each runs the first step for all claimed parts, then the next step, and so on. If a result stops the
// attempt, each returns it together with its part.
func (tx *transaction) each(ctx context.Context, steps ...func(*transaction, context.Context, *part) result.Result) (*part, result.Result) {
	for _, step := range steps {
		for ctx, p := range tx.claimed(ctx) {
			if res := step(tx, ctx, p); res.Stops() {
				return p, res
			}
		}
	}
	return nil, result.Result{}
}

// connect gives the transaction its connection. The wait for a permit has no timeout, because it only
// means that other handlers are busy, and not that the database is unavailable.
func (tx *transaction) connect(ctx context.Context) result.Result {
	r := tx.runner
	pool := r.cfg.Pool
	// Short statements keep to their schema's share of the pool. A handler's transaction may use the whole
	// pool, because the workers and the permits already limit these transactions.
	if tx.parts[0].Plan.Work == result.Handle {
		pool = pool.Whole()
		if err := r.permits.acquire(ctx); err != nil {
			return engineFailed(ctx, "wait for the transactions of other handlers", err)
		}
		tx.hasPermit = true
	}
	conn, res := r.acquireFrom(ctx, pool)
	if res.Stops() {
		tx.disconnect()
		return res
	}
	tx.conn, tx.socket = conn, conn.Conn().PgConn().Conn()
	return result.Result{}
}

// disconnect forgets the connection and returns the permit. The caller must release the connection
// first.
func (tx *transaction) disconnect() {
	tx.conn = nil
	if tx.hasPermit {
		tx.hasPermit = false
		tx.runner.permits.release()
	}
}

func (r *Runner) acquire(ctx context.Context) (*primary.Conn, result.Result) {
	return r.acquireFrom(ctx, r.cfg.Pool)
}

// acquireFrom waits for a limited time, because an exhausted pool is an outage too.
func (r *Runner) acquireFrom(ctx context.Context, pool *primary.Pool) (*primary.Conn, result.Result) {
	timed, cancel := r.timed(ctx)
	defer cancel()
	conn, err := pool.Acquire(timed)
	return conn, engineFailed(ctx, "acquire a connection from the pool", err)
}

// end rolls back an open transaction, even if ctx has ended.
func (tx *transaction) end(ctx context.Context) {
	if tx.conn != nil {
		tx.limit(tx.runner.cfg.StatementTimeout)
		_ = tx.Rollback(context.WithoutCancel(ctx)) // after a failure the pool drops the connection
		tx.release()
	}
}

// wakeRelays tells the relays of the events that the handlers have written.
func (tx *transaction) wakeRelays() {
	for i := range tx.parts {
		tx.parts[i].txEnd.Reach() // runs the wake-up that txEnd has kept, if there is one
	}
}

func (tx *transaction) release() {
	tx.limit(0)
	tx.conn.Release()
	tx.disconnect()
}

// abandon leaves the connection to user code that may still use it. Only the socket
// is safe to touch. Closing it makes the server roll back.
func (tx *transaction) abandon() {
	tx.conn.Hijack()
	_ = tx.socket.Close()
	tx.disconnect()
}

// limit bounds the next round trips by a deadline on the socket, and 0 removes the deadline. Unlike a
// context with a timeout, that allocates nothing. A closed connection is left alone, because the driver has
// set its own deadline there.
func (tx *transaction) limit(d time.Duration) {
	var deadline time.Time
	if d > 0 {
		deadline = time.Now().Add(d)
	}
	if !tx.pg().IsClosed() {
		_ = tx.socket.SetDeadline(deadline) // if it fails, so does the next statement
	}
}

func (tx *transaction) pg() *pgconn.PgConn { return tx.conn.Conn().PgConn() }

// closeIfMisconfigured closes a connection whose session settings may have caused
// err. A handler's SET without LOCAL would otherwise fail every later claim on it.
//
// Any error from the server counts, except for a lock timeout, a deadlock or a serialization failure.
// Those come from a conflict with another transaction.
func closeIfMisconfigured(ctx context.Context, conn *primary.Conn, err error) {
	if code := sqlstate.Of(err); code != "" && code != sqlstate.LockTimeout && !sqlstate.IsCollision(err) {
		_ = conn.Conn().Close(ctx) // the pool drops it in any case
	}
}
