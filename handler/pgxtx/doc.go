// Package pgxtx takes a handler's transaction to repositories that use pgx.
//
// A write takes effect once only if it uses the handler's transaction. So the handler puts its
// transaction into the context with [With]. A repository runs its statements on [From], and its own
// transactions through [Run]. Outside a handler both use the repository's pool, so the same code
// serves HTTP requests.
//
//	ctx = pgxtx.With(ctx, pool, tx)                  // in the handler
//	_, err := pgxtx.From(ctx, pool).Exec(ctx, query) // in the repository
//
// Package sqltx does the same for database/sql.
package pgxtx
