package attempt

import (
	"context"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/inbox/internal/result"
	"github.com/semel-go/semel/internal/postgres/durable"
)

// A row can be visible on the primary before the synchronous standby has it, and a failover would then
// lose it. The barrier of package durable waits until the standby has caught up. The engine trusts the
// result of an attempt only after one of these:
//
//   - A transaction that claims has seen the standby confirm its COMMIT: [transaction.sendCommit].
//   - Any other write was followed by the barrier: [Runner.transact] and [Runner.storeAtOnce].
//   - A result that depends on the rows of another transaction has passed [Runner.Confirm].
//
// Without a standby, none of them adds a round trip.

// Unconfirmed reports whether res depends on rows of another transaction that the standby may still lack.
// [Runner.Confirm] would then wait.
func (it *Item) Unconfirmed(res result.Result) bool {
	// Recorded means that the attempt has found a record of the message. Gone means that another process or an
	// operator has taken the message's row.
	restsOnOthers := res.Kind == result.Recorded || res.Kind == result.Gone
	return restsOnOthers && res.Server.Standby && it.CallersTx == nil // a caller's own COMMIT waits
}

// Confirm returns res once the standby has the rows that res depends on. It holds no connection
// meanwhile. After a failure the next attempt reads again, because those rows may be gone.
func (r *Runner) Confirm(ctx context.Context, it *Item, res result.Result) result.Result {
	if !it.Unconfirmed(res) {
		return res
	}
	return either(engineFailed(ctx, "confirm the message's record", r.barrier.Wait(ctx, res.Server)), res)
}

// sendCommit sends COMMIT. If the server's wait for its standby is cancelled, COMMIT succeeds with a warning
// that pgx hides. So with a standby, sendCommit uses [durable.Commit], which returns an error in that case.
func (tx *transaction) sendCommit(ctx context.Context) error {
	if !tx.parts[0].server.Standby {
		return tx.Commit(ctx) // pgx's tracers see only this COMMIT
	}

	// A batch keeps a cursor open that makes any COMMIT fail, so that no handler can commit the batch early.
	// closeGuard closes that cursor.
	if tx.isBatch() {
		if _, err := tx.Exec(ctx, closeGuard); err != nil {
			return err
		}
	}
	return durable.Commit(ctx, tx.pg())
}

// transact runs f in a transaction, and sets server. It returns nil once the standby has
// everything that f has read or written.
func (r *Runner) transact(ctx context.Context, server *durable.Server, f func(pgx.Tx) error) error {
	if err := r.commitOnPrimary(ctx, server, f); err != nil {
		return err
	}
	return r.barrier.Wait(ctx, *server)
}

func (r *Runner) commitOnPrimary(ctx context.Context, server *durable.Server, f func(pgx.Tx) error) (err error) {
	conn, err := r.cfg.Pool.Acquire(ctx)
	if err != nil {
		return err
	}
	defer func() { conn.ReleaseAfter(ctx, err) }()
	b := &pgx.Batch{}
	b.BeginTx(readCommitted)
	r.rows.QueueServer(b, server)
	opening := conn.Conn().SendBatch(ctx, b)
	if err := opening.Close(); err != nil {
		return err
	}
	tx := opening.Tx()
	if err := f(tx); err != nil {
		_ = tx.Rollback(ctx) // after a failure the pool drops the connection
		return err
	}
	timed, cancel := r.timed(ctx) // an absent standby must not hold a caller without a deadline
	defer cancel()
	return tx.Commit(timed)
}
