// Package pgxtx takes a transaction to repositories that use pgx.
//
// Copy this file into your service. docs/guides/repositories.md explains its use.
package pgxtx

import (
	"context"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
)

// Querier runs statements. It is a *pgxpool.Pool or a pgx.Tx.
type Querier interface {
	Exec(ctx context.Context, query string, args ...any) (pgconn.CommandTag, error)
	Query(ctx context.Context, query string, args ...any) (pgx.Rows, error)
	QueryRow(ctx context.Context, query string, args ...any) pgx.Row
	SendBatch(ctx context.Context, batch *pgx.Batch) pgx.BatchResults
	CopyFrom(ctx context.Context, table pgx.Identifier, columns []string, rows pgx.CopyFromSource) (int64, error)
}

type txKey struct{}

// With returns a context that carries tx, for one goroutine at a time.
// A nil tx removes the transaction from the context.
func With(ctx context.Context, tx pgx.Tx) context.Context {
	return context.WithValue(ctx, txKey{}, tx)
}

// From returns the transaction of ctx, or pool if there is none.
func From(ctx context.Context, pool *pgxpool.Pool) Querier {
	if tx, ok := ctx.Value(txKey{}).(pgx.Tx); ok {
		return tx
	}
	return pool
}

// Run calls work in a new transaction, or in a savepoint if ctx carries a transaction.
// If work fails or panics, or ctx ends, the writes of work are undone.
func Run(ctx context.Context, pool *pgxpool.Pool, work func(ctx context.Context) error) error {
	if tx, ok := ctx.Value(txKey{}).(pgx.Tx); ok {
		return savepoint(ctx, tx, work)
	}
	return pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error { return work(With(ctx, tx)) })
}

// savepoint avoids pgx.BeginFunc, which cannot undo a savepoint after ctx has ended or Commit has failed.
func savepoint(ctx context.Context, outer pgx.Tx, work func(ctx context.Context) error) error {
	tx, err := outer.Begin(ctx)
	if err != nil {
		return err
	}
	defer func() { _ = tx.Rollback(context.WithoutCancel(ctx)) }()
	if err := work(With(ctx, tx)); err != nil {
		return err
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	if tx.Conn().PgConn().TxStatus() == 'E' { // work has ignored a failed statement
		return pgx.ErrTxCommitRollback
	}
	return tx.Commit(context.WithoutCancel(ctx))
}
