// Package gormtx takes a handler's transaction to repositories that use GORM.
//
// It is a module of its own, and follows the rules of package [sqltx]. The handler calls [With].
// A repository runs its statements on [From], and its own transactions through [Run]. Outside a
// handler both use the pool, so the same code serves HTTP requests.
//
//	ctx = gormtx.With(ctx, db, tx)               // in a handler of sqltx
//	err := gormtx.From(ctx, db).Create(&s).Error // in the repository
//
// # Inside a transaction
//
// As in any transaction of GORM, Begin fails with [gorm.ErrInvalidTransaction], and Transaction makes a
// savepoint. Create and Save make no transaction of their own. So if a hook such as AfterCreate fails and the
// handler goes on, the row stays. Put such a call into [Run].
package gormtx

import (
	"context"
	"database/sql"
	"errors"

	"gorm.io/gorm"

	"github.com/semel-go/semel/handler/sqltx"
)

var errOwnTransaction = errors.New("db is a transaction that the context does not have: begin it with gormtx.Run, and pass on the context that Run provides")

// With is [sqltx.With] for the pool of db, which is the result of its method DB.
// To leave the transaction, pass that pool to [sqltx.Without].
func With(ctx context.Context, db *gorm.DB, tx *sql.Tx) context.Context {
	pool, _ := poolOf(db) // From and Run report this error
	return sqltx.With(ctx, pool, tx)
}

// From returns a session of db with ctx, which keeps the conditions, settings and plugins of db. It uses
// the transaction that ctx has for db, if there is one. It is safe for concurrent use, but a transaction is not.
//
// Its statements fail in the cases that [sqltx.From] lists, and if db has no *sql.DB.
func From(ctx context.Context, db *gorm.DB) *gorm.DB {
	session := db.WithContext(ctx)
	pool, err := poolOf(db)
	if err != nil {
		_ = session.AddError(err)
		return session
	}
	switch q := sqltx.From(ctx, pool).(type) {
	case *sql.Tx:
		session.Statement.ConnPool = q
	case refusal:
		session.Statement.ConnPool = refusingPool{q}
	}
	return session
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
	_, isTransaction := db.Statement.ConnPool.(gorm.TxCommitter)
	if isTransaction && sqltx.From(ctx, pool) == sqltx.Querier(pool) {
		return errOwnTransaction
	}
	return sqltx.Run(ctx, pool, opts, func(ctx context.Context, _ *sql.Tx) error { return work(ctx, From(ctx, db)) })
}

// poolOf returns the pool on which db was opened, even if db is a transaction.
func poolOf(db *gorm.DB) (*sql.DB, error) { return (&gorm.DB{Config: db.Config}).DB() }

// refusal is the result of [sqltx.From] for a context in which no statement may run.
type refusal interface {
	sqltx.Querier
	error
}

// refusingPool also gives the reason for a transaction that GORM tries to begin.
type refusingPool struct{ refusal }

// BeginTx implements [gorm.TxBeginner].
func (p refusingPool) BeginTx(context.Context, *sql.TxOptions) (*sql.Tx, error) {
	return nil, p.refusal
}
