// Package sqltx runs handlers that write through database/sql, and takes their transaction to repositories.
//
// The handler's *sql.Tx is the transaction of the claim. Writes through GORM,
// ent, bun, sqlx or sqlc therefore take effect once, if they use it. Writes
// through the service's own *sql.DB do not.
//
//	h := sqltx.JSON(func(ctx context.Context, tx *sql.Tx, o order, msg *handler.Message) error {
//		if _, err := tx.ExecContext(ctx, `INSERT INTO shipments VALUES ($1)`, o.ID); err != nil {
//			return err
//		}
//		return outbox.WriteSQL(ctx, tx, shipped(o))
//	})
//
// # Repositories
//
// The handler puts its transaction into the context with [With]. A repository runs its statements
// on [From], and its own transactions through [Run]. Outside a handler both use the repository's
// pool, so the same code serves HTTP requests. The modules gormtx and sqlxtx do this for GORM and sqlx.
//
//	ctx = sqltx.With(ctx, db, tx)                          // in the handler
//	_, err := sqltx.From(ctx, db).ExecContext(ctx, query)  // in the repository
//
// # Differences from pgx's stdlib
//
// Arguments, scanned values, column types, savepoints and server errors are the
// same as with the driver github.com/jackc/pgx/v5/stdlib. The differences are:
//
//   - Commit and Rollback fail the attempt, see [ErrEngineOwnsTx].
//   - Methods without a context, such as Exec, use the handler's context.
//   - A statement that pgx cannot send returns pgx's error, not driver.ErrBadConn.
//   - Tx.Stmt rejects the statements of the service's *sql.DB. Run the query
//     directly: by default, pgx prepares it once per connection.
//   - A gorm.Session with PrepareStmt fails the attempt, because GORM would share the
//     handler's statements with the service. A transaction of the service that prepares the
//     same query at that moment gets the error too. PrepareStmt in gorm.Config is harmless.
//   - To scan an array or a range, use a sql.Scanner. Since Go 1.27, stdlib needs none.
//
// # Ignored errors
//
// If a handler ignores a failed statement, Semel commits nothing. That includes a statement that
// [From] or [Run] has refused. There are two exceptions.
//
// The first is a rollback to a savepoint, as in GORM's Transaction: the handler's other
// writes are committed. But after a deadlock or a serialization failure, Semel runs the
// handler again. A successful savepoint keeps its locks until Semel commits, so code that
// ran as separate transactions can now deadlock.
//
// The second is a call that database/sql rejects without calling its driver:
//
//   - The handler passed a context of its own, which had already ended.
//   - The *sql.Stmt is closed, or belongs to another *sql.DB.
//   - The name of a sql.NamedArg is invalid.
//
// Semel cannot see these errors. Unless the handler returns them, its other
// writes are committed.
package sqltx
