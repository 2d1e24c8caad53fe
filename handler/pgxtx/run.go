package pgxtx

import (
	"context"
	"errors"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/internal/control"
	"github.com/semel-go/semel/internal/txscope"
)

var (
	errOwnQueries = errors.New("a savepoint cannot run the BeginQuery or CommitQuery of its options")
	errRunOwnsTx  = errors.New("pgxtx.Run ends this transaction when its function returns: do not call Commit or Rollback")
	errOpenRows   = errors.New("a query is still open: close its rows inside Run")
)

// Run replaces a repository's Begin, Commit and Rollback. If ctx has a transaction for pool, as in a handler,
// Run calls work in a savepoint, whose writes commit only with that transaction. Otherwise it calls work in
// a new transaction of pool. It is safe for concurrent use, but a transaction is not.
//
// Commit and Rollback of tx return an error. The context of work has tx for [From] and for further calls
// of Run, until work returns. If work fails or panics, or ctx ends, Run undoes its writes and drops its
// callbacks of [handler.Cause.AfterCommit]. Otherwise those run after the commit of the outermost transaction.
// In a new transaction, work has a Cause of its own, so its Keep and End do not reach a handler.
// Run cannot see the commit of your own transaction from [With], so there the callbacks run when Run succeeds.
//
// A savepoint can be read-only, but it cannot change the isolation level. So Run fails if opts asks for
// a stricter level than the transaction has, or has a BeginQuery or CommitQuery. It ignores DeferrableMode there.
//
// Run returns the error of work unchanged. It fails without calling work in the cases that [From] lists.
// Such a refusal, or that of opts, also fails the attempt of a handler.
func Run(ctx context.Context, pool *pgxpool.Pool, opts pgx.TxOptions, work func(ctx context.Context, tx pgx.Tx) error) error {
	return scopes().Run(ctx, pool, beginner{pool: pool, opts: opts}, work)
}

type unit = txscope.Unit[pgx.Tx]

// lentTx is the transaction as work sees it. A leftover Commit would keep the writes of a Run that fails.
type lentTx struct{ pgx.Tx }

func (lentTx) Commit(context.Context) error { return errRunOwnsTx }

func (lentTx) Rollback(context.Context) error { return errRunOwnsTx }

type beginner struct {
	pool *pgxpool.Pool
	opts pgx.TxOptions
}

// Transaction implements [txscope.Beginner].
func (b beginner) Transaction(ctx context.Context) (unit, error) {
	tx, err := b.pool.BeginTx(ctx, b.opts)
	if err != nil {
		return unit{}, err
	}
	// If ctx has ended, Rollback closes the connection, which also ends the transaction.
	return unit{Tx: lentTx{tx}, Commit: func() error { return tx.Commit(ctx) }, Undo: func() { _ = tx.Rollback(ctx) }}, nil
}

// Savepoint implements [txscope.Beginner].
func (b beginner) Savepoint(ctx context.Context, outer pgx.Tx) (unit, error) {
	if b.opts.BeginQuery != "" || b.opts.CommitQuery != "" {
		return unit{}, control.RefuseStatement(ctx, errOwnQueries)
	}
	read := func(query string, result *string) error { return outer.QueryRow(ctx, query).Scan(result) }
	if err := txscope.CheckIsolation(ctx, string(b.opts.IsoLevel), read); err != nil {
		return unit{}, err
	}
	tx, err := outer.Begin(ctx)
	if err != nil {
		return unit{}, err
	}
	if b.opts.AccessMode == pgx.ReadOnly {
		if _, err := tx.Exec(ctx, "SET TRANSACTION READ ONLY"); err != nil { // it ends with the savepoint
			undoSavepoint(ctx, tx)
			return unit{}, err
		}
	}
	return unit{Tx: lentTx{tx}, Commit: func() error { return release(ctx, tx) }, Undo: func() { undoSavepoint(ctx, tx) }}, nil
}

// release ends a savepoint. pgx allows only one try for that, so release does not
// waste it if it must fail: [undoSavepoint] then needs it.
func release(ctx context.Context, savepoint pgx.Tx) error {
	switch pg := savepoint.Conn().PgConn(); {
	case pg.IsBusy():
		return errOpenRows
	case pg.TxStatus() == 'E': // work has ignored a failed statement
		return pgx.ErrTxCommitRollback
	}
	return savepoint.Commit(context.WithoutCancel(ctx))
}

// undoSavepoint closes the connection if it cannot roll back, because the failed writes must never be committed.
func undoSavepoint(ctx context.Context, savepoint pgx.Tx) {
	if err := savepoint.Rollback(context.WithoutCancel(ctx)); err != nil && !errors.Is(err, pgx.ErrTxClosed) {
		_ = savepoint.Conn().PgConn().Conn().Close() // a goroutine may use pgx, so only the socket is safe to touch
	}
}
