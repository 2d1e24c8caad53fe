package sqltx

import (
	"context"
	"database/sql"
	"database/sql/driver"

	"github.com/semel-go/semel/internal/txscope"
)

// Querier runs statements, as *sql.DB and *sql.Tx do. The code of sqlc, bun and ent accepts it.
//
// A later version may add methods, so embed it if you implement it.
type Querier interface {
	ExecContext(ctx context.Context, query string, args ...any) (sql.Result, error)
	QueryContext(ctx context.Context, query string, args ...any) (*sql.Rows, error)
	QueryRowContext(ctx context.Context, query string, args ...any) *sql.Row
	PrepareContext(ctx context.Context, query string) (*sql.Stmt, error)
}

func scopes() txscope.Driver[*sql.DB, *sql.Tx] {
	return txscope.Driver[*sql.DB, *sql.Tx]{Package: "sqltx", WithName: "sqltx.With", ErrEnded: sql.ErrTxDone}
}

// With returns a context in which [From] and [Run] use tx in place of db. Both must lead to the same
// database, and tx keeps its own role and search_path. If your repositories have several pools on that
// database, call With for each.
//
// One goroutine at a time may use the transaction.
func With(ctx context.Context, db *sql.DB, tx *sql.Tx) context.Context {
	return scopes().With(ctx, db, tx)
}

// Without returns a context in which [From] and [Run] use db itself, even inside a transaction or after its
// end. Use it for a second database, and for work that outlives the handler. Writes through db are
// not exactly-once: a rollback leaves them, and a retry repeats them.
func Without(ctx context.Context, db *sql.DB) context.Context {
	return scopes().Without(ctx, db)
}

// From returns the *sql.Tx that ctx has for db. Outside any transaction, it returns db.
// It is safe for concurrent use, but a transaction is not.
//
// A write through db would survive the rollback of a handler. So in these cases From never returns db,
// and each statement of its result fails with the reason. That fails the attempt, even if the handler
// ignores the error:
//
//   - The transaction has ended. The error is or wraps [sql.ErrTxDone].
//   - The handler has not called [With].
//   - The transaction is for another pool, or comes from package pgxtx.
//   - A call of [Run] is using the transaction, and ctx does not come from that call.
//
// If the result is neither a *sql.DB nor a *sql.Tx, it is also an error, which gives that reason.
func From(ctx context.Context, db *sql.DB) Querier {
	switch scope, err := scopes().Find(ctx, db); {
	case err != nil:
		return refusalError{txscope.NewRefusal(ctx, err)}
	case scope != nil:
		return scope.Tx
	}
	return db
}

// refusalError is a Querier whose statements all fail.
type refusalError struct{ txscope.Refusal }

func (r refusalError) Error() string { return r.Reason().Error() }

func (r refusalError) Unwrap() error { return r.Reason() }

func (r refusalError) ExecContext(context.Context, string, ...any) (sql.Result, error) {
	return nil, r.Fail()
}

func (r refusalError) QueryContext(context.Context, string, ...any) (*sql.Rows, error) {
	return nil, r.Fail()
}

func (r refusalError) PrepareContext(context.Context, string) (*sql.Stmt, error) {
	return nil, r.Fail()
}

// QueryRowContext asks a pool that cannot connect, because only database/sql can put an error into a Row.
func (r refusalError) QueryRowContext(ctx context.Context, query string, _ ...any) *sql.Row {
	db := sql.OpenDB(r)
	defer db.Close() //nolint:errcheck // it has no connection
	return db.QueryRowContext(context.WithoutCancel(ctx), query)
}

func (r refusalError) Connect(context.Context) (driver.Conn, error) { return nil, r.Fail() }

func (refusalError) Driver() driver.Driver { return nil }
