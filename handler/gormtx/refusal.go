package gormtx

import (
	"context"
	"database/sql"

	"gorm.io/gorm"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/handler/sqltx"
)

// refuse returns a session whose statements all fail with reason.
//
// It has an ended transaction, because plugins such as dbresolver replace any other connection with the
// pool. database/sql reports the error of the context first, so that carries the reason. GORM's own field
// Error cannot: its method Row would then return nil.
func refuse(ctx context.Context, db *gorm.DB, reason error) *gorm.DB {
	done := make(chan struct{})
	close(done)
	return sessionIn(failedContext{Context: ctx, done: done, reason: reason}, db, endedTx(ctx))
}

// endedTx returns the transaction of a handler that has returned. It has never had a connection.
func endedTx(ctx context.Context) (ended *sql.Tx) {
	_ = sqltx.Func(func(_ context.Context, tx *sql.Tx, _ *handler.Message) error {
		ended = tx
		return nil
	})(ctx, nil, nil)
	return ended
}

// failedContext has ended with an error of its own.
type failedContext struct {
	context.Context //nolint:containedctx // this type is a context

	done   chan struct{}
	reason error
}

func (c failedContext) Done() <-chan struct{} { return c.done }

func (c failedContext) Err() error { return c.reason }
