// Package sqltx runs handlers that use database/sql, and passes their transaction to repositories.
//
// The *sql.Tx that the handler receives is the transaction in which Semel saves the message's id.
// Writes through GORM, ent, bun, sqlx or sqlc therefore take effect exactly once, as long as they
// use that transaction. Writes through your service's own *sql.DB have no such guarantee.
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
// To let a repository use the transaction, the handler puts it into the context with [With]. The
// repository runs its statements on the result of [From], and runs its own transactions with [Run]:
//
//	ctx = sqltx.With(ctx, db, tx)                          // in the handler
//	_, err := sqltx.From(ctx, db).ExecContext(ctx, query)  // in the repository
//
// Outside a handler, From and Run use the repository's pool, so the same repository can also serve
// HTTP requests. The modules gormtx and sqlxtx provide the same functions for GORM and sqlx.
//
// # Differences from pgx's stdlib
//
// Arguments, scanned values, column types, savepoints and server errors behave as they do with the
// driver [github.com/jackc/pgx/v5/stdlib]. These things are different:
//
//   - Calling Commit or Rollback makes the attempt fail, because only Semel may end the
//     transaction. See [ErrEngineOwnsTx].
//   - Methods that take no context, such as Exec, use the handler's context.
//   - If pgx cannot send a statement, you receive pgx's error instead of driver.ErrBadConn.
//   - Tx.Stmt rejects statements that were prepared on your service's *sql.DB. Run the query
//     directly instead. By default, pgx prepares each query once per connection.
//   - A gorm.Session with PrepareStmt makes the attempt fail, because GORM would share the
//     handler's prepared statements with the rest of your service. If another transaction of your
//     service prepares the same query at that moment, it receives the error too. PrepareStmt in
//     gorm.Config is harmless.
//   - To scan an array or a range, you need a sql.Scanner. With Go 1.27 or later, stdlib does not
//     need one.
//
// # Ignored errors
//
// If a statement fails and the handler ignores the error, Semel commits nothing. This includes a
// statement that [From] or [Run] has rejected. There are two exceptions to this rule.
//
// The first exception is a rollback to a savepoint, such as the one in GORM's Transaction method.
// Semel then commits the handler's other writes. However, if the error was a deadlock or a
// serialization failure, Semel runs the handler again. Note that the locks taken inside a
// successful savepoint are held until Semel commits, so code that you used to run as separate
// transactions can deadlock inside a handler.
//
// The second exception is a call that database/sql rejects without calling its driver. That happens
// in these cases:
//
//   - The handler has passed a context of its own, and that context has already ended.
//   - The *sql.Stmt is closed, or belongs to another *sql.DB.
//   - The name of a sql.NamedArg is invalid.
//
// Semel cannot see these errors. If the handler does not return them, Semel commits the handler's
// other writes.
package sqltx
