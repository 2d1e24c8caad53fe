// Package sqlxtx passes a handler's transaction to repositories that use sqlx.
//
// A write takes effect exactly once only if it uses the handler's transaction. To arrange that, the
// handler puts its transaction into the context with [With]. The repository runs its statements on
// the result of [From], and runs its own transactions with [Run]:
//
//	ctx = sqlxtx.With(ctx, db, tx)                         // in a handler of sqltx
//	err := sqlxtx.From(ctx, db).GetContext(ctx, &s, query) // in the repository
//
// Outside a handler, From and Run use the pool, so the same repository can also serve HTTP
// requests. This package is a separate module, and the rules of package [sqltx] apply to it too.
package sqlxtx

import (
	"context"
	"database/sql"

	"github.com/jmoiron/sqlx"

	"github.com/semel-go/semel/handler/sqltx"
	"github.com/semel-go/semel/internal/txscope"
)

// Querier runs statements, as *sqlx.DB and *sqlx.Tx do. The functions of sqlx that take a
// context accept it, such as [sqlx.NamedQueryContext].
//
// A later version may add methods, so embed it if you implement it.
type Querier interface {
	sqltx.Querier
	sqlx.ExtContext
	GetContext(ctx context.Context, dest any, query string, args ...any) error
	SelectContext(ctx context.Context, dest any, query string, args ...any) error
	NamedExecContext(ctx context.Context, query string, arg any) (sql.Result, error)
	PreparexContext(ctx context.Context, query string) (*sqlx.Stmt, error)
	PrepareNamedContext(ctx context.Context, query string) (*sqlx.NamedStmt, error)
}

// With is [sqltx.With] for the pool db.DB. To leave the transaction, pass that pool to [sqltx.Without].
func With(ctx context.Context, db *sqlx.DB, tx *sql.Tx) context.Context {
	return sqltx.With(ctx, db.DB, tx)
}

// From returns the transaction that ctx has for db, as a *sqlx.Tx with the placeholders, the Mapper and the
// Unsafe of db. Outside any transaction, it returns db. It is safe for concurrent use, but a transaction is not.
//
// The statements of its result fail in the cases that [sqltx.From] lists.
func From(ctx context.Context, db *sqlx.DB) Querier {
	switch q := sqltx.From(ctx, db.DB).(type) {
	case *sql.Tx:
		return adopt(db, q)
	case error:
		return refusal{Refusal: txscope.NewRefusal(ctx, q), db: db}
	}
	return db
}

// Run is [sqltx.Run] for the pool db.DB. tx has the settings of db, as in [From].
func Run(ctx context.Context, db *sqlx.DB, opts *sql.TxOptions, work func(ctx context.Context, tx *sqlx.Tx) error) error {
	return sqltx.Run(ctx, db.DB, opts, func(ctx context.Context, tx *sql.Tx) error { return work(ctx, adopt(db, tx)) })
}
