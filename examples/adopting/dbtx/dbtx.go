// Package dbtx takes a transaction to repositories that use database/sql.
//
// Copy this file into your service. docs/guides/repositories.md explains its use.
package dbtx

import (
	"context"
	"database/sql"
)

// Querier runs statements. It is a *sql.DB or a *sql.Tx.
type Querier interface {
	ExecContext(ctx context.Context, query string, args ...any) (sql.Result, error)
	QueryContext(ctx context.Context, query string, args ...any) (*sql.Rows, error)
	QueryRowContext(ctx context.Context, query string, args ...any) *sql.Row
	PrepareContext(ctx context.Context, query string) (*sql.Stmt, error)
}

type txKey struct{}

// With returns a context that carries tx, for one goroutine at a time.
// A nil tx removes the transaction from the context.
func With(ctx context.Context, tx *sql.Tx) context.Context {
	return context.WithValue(ctx, txKey{}, tx)
}

// From returns the transaction of ctx, or db if there is none.
func From(ctx context.Context, db *sql.DB) Querier {
	if tx, _ := ctx.Value(txKey{}).(*sql.Tx); tx != nil {
		return tx
	}
	return db
}

// Run calls work in a new transaction, or in a savepoint if ctx carries a transaction.
// If work fails or panics, or ctx ends, the writes of work are undone.
func Run(ctx context.Context, db *sql.DB, work func(ctx context.Context) error) error {
	if tx, _ := ctx.Value(txKey{}).(*sql.Tx); tx != nil {
		return savepoint(ctx, tx, work)
	}
	tx, err := db.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	defer func() { _ = tx.Rollback() }()
	if err := work(With(ctx, tx)); err != nil {
		return err
	}
	return tx.Commit()
}

func savepoint(ctx context.Context, tx *sql.Tx, work func(ctx context.Context) error) error {
	if _, err := tx.ExecContext(ctx, "SAVEPOINT dbtx"); err != nil {
		return err
	}
	released := false
	defer func() {
		if !released {
			undo(tx)
		}
	}()
	if err := work(ctx); err != nil {
		return err
	}
	_, err := tx.ExecContext(ctx, "RELEASE dbtx")
	released = err == nil
	return err
}

// undo takes no context, because it must also run after a cancellation.
func undo(tx *sql.Tx) {
	_, err := tx.Exec("ROLLBACK TO dbtx")
	if err == nil {
		_, err = tx.Exec("RELEASE dbtx") // the name then means the enclosing savepoint again
	}
	if err != nil {
		_ = tx.Rollback() // the failed writes must never be committed
	}
}
