// Package gormtx takes a handler's transaction to repositories that use GORM.
//
// It is a module of its own, and follows the rules of package [sqltx]. The handler calls [With].
// A repository runs its statements on [From], and its own transactions through [Run]. Outside a
// handler both use the pool, so the same code serves HTTP requests.
//
//	ctx = gormtx.With(ctx, db, tx)               // in a handler of sqltx
//	err := gormtx.From(ctx, db).Create(&s).Error // in the repository
//
// # GORM's own transactions
//
// Replace Begin and Transaction with [Run]. Inside a handler, Begin fails with [gorm.ErrInvalidTransaction].
// Transaction makes a savepoint there, but it ignores its options, and it cannot undo its writes once its
// context has ended.
//
// Inside a transaction, Create and Save make none of their own. So if a hook such as AfterCreate fails and
// the handler goes on, the row stays. Put such a call into Run too.
//
// # Time zones
//
// If GORM's connection string has a TimeZone, its driver reads columns of the type timestamp in that zone.
// A handler uses a connection of Semel's pool, which reads them as UTC. To get the same times, give
// that pool the same connection string, and this function:
//
//	config.AfterConnect = func(_ context.Context, conn *pgx.Conn) error {
//		conn.TypeMap().RegisterType(&pgtype.Type{
//			Name: "timestamp", OID: pgtype.TimestampOID, Codec: &pgtype.TimestampCodec{ScanLocation: zone},
//		})
//		return nil
//	}
package gormtx

import (
	"context"
	"database/sql"
	"errors"

	"gorm.io/gorm"

	"github.com/semel-go/semel/handler/sqltx"
)

var errOtherTransaction = errors.New("db is a transaction that the context does not have: begin it with gormtx.Run, and pass on the context that Run provides")

// With is [sqltx.With] for the pool of db, which is the result of its method DB.
// To leave the transaction, pass that pool to [sqltx.Without].
func With(ctx context.Context, db *gorm.DB, tx *sql.Tx) context.Context {
	pool, _ := poolOf(db) // From and Run report this error
	return sqltx.With(ctx, pool, tx)
}

// From returns a session of db with ctx, which keeps the conditions, settings and plugins of db. It uses
// the transaction that ctx has for db, if there is one. Its Statement.ConnPool is then the *sql.Tx,
// which outbox.WriteSQL needs. From is safe for concurrent use, but a transaction is not.
//
// The session's statements fail in the cases that [sqltx.From] lists, if db has no *sql.DB, and
// if db and ctx have different transactions.
func From(ctx context.Context, db *gorm.DB) *gorm.DB {
	pool, err := poolOf(db)
	if err != nil {
		return refuse(ctx, db, err)
	}
	switch q := sqltx.From(ctx, pool).(type) {
	case error:
		return refuse(ctx, db, q)
	case *sql.Tx:
		if isOtherTransaction(db, q) {
			return refuse(ctx, db, errOtherTransaction)
		}
		return sessionIn(ctx, db, q)
	}
	return db.WithContext(ctx)
}

// Run is [sqltx.Run] for the pool of db. tx is the result of [From] for the context of work.
//
// It refuses a db that comes from GORM's Begin or Transaction on the pool, because work would
// commit independently of that transaction.
func Run(ctx context.Context, db *gorm.DB, opts *sql.TxOptions, work func(ctx context.Context, tx *gorm.DB) error) error {
	pool, err := poolOf(db)
	if err != nil {
		return err
	}
	q := sqltx.From(ctx, pool)
	if err, refused := q.(error); refused {
		return err
	}
	if isOtherTransaction(db, q) {
		return errOtherTransaction
	}
	return sqltx.Run(ctx, pool, opts, func(ctx context.Context, tx *sql.Tx) error { return work(ctx, sessionIn(ctx, db, tx)) })
}

// poolOf returns the pool on which db was opened, even if db is a transaction.
func poolOf(db *gorm.DB) (*sql.DB, error) { return (&gorm.DB{Config: db.Config}).DB() }

// isOtherTransaction reports whether db is a transaction, and not the one of q.
func isOtherTransaction(db *gorm.DB, q sqltx.Querier) bool {
	conn := db.Statement.ConnPool
	if prepared, ok := conn.(*gorm.PreparedStmtTX); ok {
		conn = prepared.Tx
	}
	_, isTransaction := conn.(gorm.TxCommitter)
	return isTransaction && conn != gorm.ConnPool(q)
}

func sessionIn(ctx context.Context, db *gorm.DB, tx *sql.Tx) *gorm.DB {
	session := db.WithContext(ctx)
	session.Statement.ConnPool = tx

	// On the pool, GORM's Transaction would undo its writes after an error. Here only a savepoint can do that.
	session.DisableNestedTransaction = false
	return session
}
