// Package pgxtx passes a handler's transaction to repositories that use pgx.
//
// A write takes effect exactly once only if it uses the handler's transaction, but a repository
// usually has its own pool. To connect the two, the handler puts its transaction into the context
// with [With]. The repository runs its statements on the result of [From], and runs its own
// transactions with [Run]:
//
//	ctx = pgxtx.With(ctx, pool, tx)                  // in the handler
//	_, err := pgxtx.From(ctx, pool).Exec(ctx, query) // in the repository
//
// Outside a handler, From and Run use the repository's pool, so the same repository can also serve
// HTTP requests.
//
// If your repositories use database/sql, see [github.com/semel-go/semel/handler/sqltx].
package pgxtx
