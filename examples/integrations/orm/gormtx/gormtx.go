// Package gormtx takes a transaction to repositories that use GORM.
//
// Copy this file and package dbtx into your service. docs/guides/repositories.md explains their use.
package gormtx

import (
	"context"
	"database/sql"
	"errors"

	"gorm.io/gorm"

	"github.com/semel-go/semel/examples/adopting/dbtx"
)

// With is [dbtx.With].
func With(ctx context.Context, tx *sql.Tx) context.Context { return dbtx.With(ctx, tx) }

// From returns a copy of db, with its settings and plugins. The copy uses
// the transaction of ctx, if there is one.
func From(ctx context.Context, db *gorm.DB) *gorm.DB {
	db = db.WithContext(ctx) // a copy
	if tx, ok := dbtx.From(ctx, nil).(*sql.Tx); ok {
		db.Statement.ConnPool = tx
	}
	return db
}

// Run is [dbtx.Run] on the pool of db. It refuses a db that is itself a transaction,
// because work would commit independently of that transaction.
func Run(ctx context.Context, db *gorm.DB, work func(ctx context.Context) error) error {
	if _, ok := db.Statement.ConnPool.(gorm.TxCommitter); ok {
		return errors.New("db is already a transaction: begin that one with gormtx.Run too, and pass the service's db")
	}
	pool, err := db.DB()
	if err != nil {
		return err
	}
	return dbtx.Run(ctx, pool, work)
}
