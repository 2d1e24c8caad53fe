// Package sqlxtx takes a transaction to repositories that use sqlx.
//
// Copy this file and package dbtx into your service. docs/guides/repositories.md explains their use.
package sqlxtx

import (
	"context"
	"database/sql"

	"github.com/jmoiron/sqlx"

	"github.com/semel-go/semel/examples/adopting/dbtx"
)

// Querier runs statements. It is a *sqlx.DB or a transaction.
type Querier interface {
	dbtx.Querier
	sqlx.ExtContext
	GetContext(ctx context.Context, dest any, query string, args ...any) error
	SelectContext(ctx context.Context, dest any, query string, args ...any) error
	NamedExecContext(ctx context.Context, query string, arg any) (sql.Result, error)
	NamedQueryContext(ctx context.Context, query string, arg any) (*sqlx.Rows, error)
}

// With is [dbtx.With].
func With(ctx context.Context, tx *sql.Tx) context.Context { return dbtx.With(ctx, tx) }

// From returns the transaction of ctx, or db if there is none.
func From(ctx context.Context, db *sqlx.DB) Querier {
	if tx, ok := dbtx.From(ctx, db.DB).(*sql.Tx); ok {
		txx := &sqlx.Tx{Tx: tx, Mapper: db.Mapper}
		return boundTx{Tx: txx, db: db} // pass txx.Unsafe() if your db is Unsafe
	}
	return db
}

// Run is [dbtx.Run] on the pool of db.
func Run(ctx context.Context, db *sqlx.DB, work func(ctx context.Context) error) error {
	return dbtx.Run(ctx, db.DB, work)
}

// boundTx lets db write the placeholders. A sqlx.Tx that sqlx has not begun
// has no driver name, so it would write "?" instead of "$1".
type boundTx struct {
	*sqlx.Tx
	db *sqlx.DB
}

func (tx boundTx) DriverName() string { return tx.db.DriverName() }

func (tx boundTx) Rebind(query string) string { return tx.db.Rebind(query) }

func (tx boundTx) BindNamed(query string, arg any) (string, []any, error) {
	return tx.db.BindNamed(query, arg)
}

func (tx boundTx) NamedExecContext(ctx context.Context, query string, arg any) (sql.Result, error) {
	query, args, err := tx.BindNamed(query, arg)
	if err != nil {
		return nil, err
	}
	return tx.ExecContext(ctx, query, args...)
}

func (tx boundTx) NamedQueryContext(ctx context.Context, query string, arg any) (*sqlx.Rows, error) {
	query, args, err := tx.BindNamed(query, arg)
	if err != nil {
		return nil, err
	}
	return tx.QueryxContext(ctx, query, args...)
}
