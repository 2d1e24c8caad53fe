package gormtx

import (
	"context"
	"database/sql"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/handler/sqltx"
	"github.com/semel-go/semel/internal/txscope"
)

// refusal is a connection whose statements all fail. It works without the callbacks of [Install].
//
// It has the methods of a transaction, because plugins such as dbresolver replace any other connection with
// the pool. GORM's own field Error cannot carry the reason: its method Row would then return nil.
type refusal struct{ *txscope.Refusal }

func newRefusal(ctx context.Context, reason error) refusal {
	return refusal{new(txscope.NewRefusal(ctx, reason))}
}

func (r refusal) ExecContext(context.Context, string, ...any) (sql.Result, error) {
	return nil, r.Fail()
}

func (r refusal) QueryContext(context.Context, string, ...any) (*sql.Rows, error) {
	return nil, r.Fail()
}

func (r refusal) QueryRowContext(ctx context.Context, _ string, _ ...any) *sql.Row {
	return failedRow(ctx, r.Fail())
}

func (r refusal) PrepareContext(context.Context, string) (*sql.Stmt, error) { return nil, r.Fail() }

func (r refusal) StmtContext(ctx context.Context, stmt *sql.Stmt) *sql.Stmt {
	return endedTx(ctx).StmtContext(newFailedContext(ctx, r.Fail()), stmt)
}

func (r refusal) GetDBConn() (*sql.DB, error) { return nil, r.Fail() }

func (r refusal) Commit() error { return r.Fail() }

func (r refusal) Rollback() error { return r.Fail() }

// failedRow returns a row whose Scan fails with reason. Only database/sql can put an error into a row, and
// it reports the error of the context first.
func failedRow(ctx context.Context, reason error) *sql.Row {
	return endedTx(ctx).QueryRowContext(newFailedContext(ctx, reason), "")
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

func newFailedContext(ctx context.Context, reason error) failedContext {
	done := make(chan struct{})
	close(done)
	return failedContext{Context: ctx, done: done, reason: reason}
}

func (c failedContext) Done() <-chan struct{} { return c.done }

func (c failedContext) Err() error { return c.reason }
