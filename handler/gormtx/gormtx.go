// Package gormtx passes a handler's transaction to repositories that use GORM.
//
// A write takes effect exactly once only if it uses the handler's transaction. To arrange that,
// call [Install] at startup, and call [Plugin.With] in the handler. The repository runs its
// statements on the result of [From], and runs its own transactions with [Run]:
//
//	plugin, err := gormtx.Install(db)            // at startup
//	ctx = plugin.With(ctx, tx)                   // in a handler of sqltx
//	err := gormtx.From(ctx, db).Create(&s).Error // in the repository
//
// Outside a handler, From and Run use the pool, so the same repository can also serve HTTP
// requests. This package is a separate module, and the rules of package [sqltx] apply to it too.
//
// # GORM's own transactions
//
// Replace GORM's Begin and Transaction with [Run]. Inside a handler, Begin fails with
// [gorm.ErrInvalidTransaction]. Transaction creates a savepoint there, but it ignores its options,
// and it cannot undo its writes once its context has ended. A GORM hook can continue to use its tx
// argument and tx.Transaction.
//
// If a hook or an association fails, the whole Create, Save, Update or Delete is undone, just as it
// is outside a handler. Inside a handler, this requires a savepoint, which costs two round trips.
// The savepoint is created only if the model has such a hook, or if the write includes an
// associated row. When a write is undone, the AfterCommit callbacks that its hooks have registered
// are dropped. The same applies to the writes that a failed Transaction or CreateInBatches undoes.
//
// All other writes run without a savepoint, which matters if the callback of a GORM plugin rejects
// one:
//
//   - If the plugin rejects the write after its statement has run, the write cannot be undone. The
//     transaction is then aborted, as it is after a failed statement.
//   - If the plugin rejects the write before its statement, any rows that the plugin itself has
//     written remain.
//
// If your handler must continue after either kind of rejection, put the write inside [Run].
//
// # Time zones
//
// If the connection string of GORM's dialector has a TimeZone, GORM's statements use that time zone
// inside a handler too. Setting and resetting the time zone costs round trips, which you can avoid
// by giving Semel's pool the same TimeZone.
package gormtx

import (
	"context"
	"database/sql"
	"errors"

	"gorm.io/gorm"

	"github.com/semel-go/semel/handler/sqltx"
	"github.com/semel-go/semel/internal/control"
	"github.com/semel-go/semel/internal/txscope"
)

var (
	errNotInstalled     = errors.New("db lacks Semel's plugin: call gormtx.Install at the start, and the With of its result in the handler")
	errOtherTransaction = errors.New("db is a transaction that the context does not have: begin it with gormtx.Run, and pass on the context that Run provides")
	errOwnConnection    = errors.New("db has a connection of its own, as in GORM's Connection: replace that call with gormtx.Run")
	errOtherDatabase    = errors.New("dbresolver.Use has chosen another pool than that of the context's transaction: if it leads to another database, pass the pool of db to sqltx.Without")
)

// resolverClause is the name of the clause that dbresolver.Use adds.
const resolverClause = "gorm:db_resolver:using"

// scopes reads the contexts of package sqltx.
func scopes() txscope.Driver[*sql.DB, *sql.Tx] {
	return txscope.Driver[*sql.DB, *sql.Tx]{Package: "sqltx", WithName: "gormtx.Plugin.With", ErrEnded: sql.ErrTxDone}
}

// From returns a session of db with ctx, which keeps the conditions, settings and plugins of db. It uses
// the transaction that ctx has for db, if there is one. Its Statement.ConnPool is then the *sql.Tx,
// which outbox.WriteSQL needs. From is safe for concurrent use, but a transaction is not.
//
// The session's statements fail in the cases that [sqltx.From] lists, and if db has no *sql.DB. They also
// fail if ctx has a transaction that db cannot use:
//
//   - It is a handler's transaction, and [Install] was not called for db.
//   - db has another transaction, or comes from GORM's Connection.
//   - dbresolver.Use has chosen another pool for db.
func From(ctx context.Context, db *gorm.DB) *gorm.DB {
	switch tx, err := transactionFor(ctx, db); {
	case err != nil:
		return sessionIn(ctx, db, sessionMark{tx: newRefusal(ctx, err)})
	case tx != nil:
		pool, _ := poolOf(db) // transactionFor has checked it
		return sessionIn(ctx, db, sessionMark{tx: tx, replacesPool: needsHandlersTx(ctx, pool) && !scopes().InRun(ctx, pool)})
	}
	return withContext(ctx, db)
}

// Run is [sqltx.Run] for the pool of db. tx is the result of [From] for the context of work. A new
// transaction begins on the pool that a clause of dbresolver has chosen, as with GORM's Transaction.
//
// It fails without calling work in the cases that From lists. It also refuses a db that comes from GORM's
// Begin, Transaction or Connection on the pool, because work would run on another connection.
func Run(ctx context.Context, db *gorm.DB, opts *sql.TxOptions, work func(ctx context.Context, tx *gorm.DB) error) error {
	outer, err := transactionFor(ctx, db)
	if err != nil {
		return control.RefuseStatement(ctx, err)
	}
	pool, _ := poolOf(db) // transactionFor has checked it
	chosen := pool
	if outer == nil {
		if chosen, err = chosenPool(db); err != nil {
			return control.RefuseStatement(ctx, err)
		}
		ctx = sqltx.Without(ctx, chosen)
	}
	return sqltx.Run(ctx, chosen, opts, func(ctx context.Context, tx *sql.Tx) error {
		ctx = scopes().Share(ctx, chosen, pool)
		return work(ctx, sessionIn(ctx, db, sessionMark{tx: tx}))
	})
}

// transactionFor returns the transaction that ctx has for db. It returns nil and no error if db may use its
// own connections.
func transactionFor(ctx context.Context, db *gorm.DB) (*sql.Tx, error) {
	pool, err := poolOf(db)
	if err != nil {
		return nil, err
	}
	scope, err := scopes().Find(ctx, pool)
	switch {
	case scope == nil:
		return nil, err
	case needsHandlersTx(ctx, pool) && !isInstalled(db):
		return nil, errNotInstalled
	case connOf(db) == gorm.ConnPool(scope.Tx):
		return scope.Tx, nil
	}
	chosen, err := chosenPool(db)
	if err != nil {
		return nil, err
	}

	// The other clauses of dbresolver choose among the servers of one database.
	if _, named := db.Statement.Clauses[resolverClause]; named && scopes().TxOf(ctx, chosen) != scope.Tx {
		return nil, errOtherDatabase
	}
	return scope.Tx, nil
}

// needsHandlersTx reports whether ctx belongs to a running handler, which has not left its transaction for pool.
func needsHandlersTx(ctx context.Context, pool *sql.DB) bool {
	return control.InHandler(ctx) && !scopes().IsIndependent(ctx, pool)
}

// poolOf returns the pool on which db was opened, even if db is a transaction.
func poolOf(db *gorm.DB) (*sql.DB, error) { return (&gorm.DB{Config: db.Config}).DB() }

// chosenPool returns the pool on which GORM would begin a transaction of db, or an error if db has a
// connection already.
func chosenPool(db *gorm.DB) (*sql.DB, error) {
	switch conn := connOf(db).(type) {
	case refusal:
		return nil, conn.Reason()
	case gorm.TxCommitter:
		return nil, errOtherTransaction
	case *sql.Conn:
		return nil, errOwnConnection
	default:
		return (&gorm.DB{Config: &gorm.Config{ConnPool: conn}}).DB()
	}
}

// connOf returns the pool, connection or transaction that gets the next statement of db.
func connOf(db *gorm.DB) gorm.ConnPool {
	if prepared, ok := db.Statement.ConnPool.(*gorm.PreparedStmtTX); ok {
		return prepared.Tx
	}
	return db.Statement.ConnPool
}

// withContext is db.WithContext. On the tx of a hook, that alone would repeat the statement that has
// called the hook. Clauses starts a new statement if db would.
func withContext(ctx context.Context, db *gorm.DB) *gorm.DB { return db.Clauses().WithContext(ctx) }

// sessionIn returns a session whose statements go to the transaction of mark.
func sessionIn(ctx context.Context, db *gorm.DB, mark sessionMark) *gorm.DB {
	session := withContext(ctx, db)
	session.Statement.ConnPool = mark.tx
	markSession(session, mark)

	// On the pool, GORM's Transaction would undo its writes after an error. Here only a savepoint can do that.
	session.DisableNestedTransaction = false
	return session
}
