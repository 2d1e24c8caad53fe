package idempotency

import (
	"context"
	"errors"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/semel-go/semel/handler"
)

var (
	errOwnsTx = errors.New("the transaction ends when the handler returns: do not call Commit or Rollback")
	errEnded  = errors.New("the handler ended its transaction: remove COMMIT and ROLLBACK from its SQL")
)

// handlerTx is the transaction as a handler sees it. It refuses Commit and Rollback. After
// the handler has ended the transaction with SQL, it also refuses statements, because each
// would commit by itself, in every attempt.
type handlerTx struct {
	pgx.Tx
	cause     *handler.Cause // collects the handler's AfterCommit callbacks
	deadlocks *deadlockWatch
}

// Commit refuses.
func (*handlerTx) Commit(context.Context) error { return errOwnsTx }

// Rollback refuses.
func (*handlerTx) Rollback(context.Context) error { return errOwnsTx }

// Begin implements [pgx.Tx].
func (tx *handlerTx) Begin(ctx context.Context) (pgx.Tx, error) {
	nested, err := tx.Tx.Begin(ctx)
	if err != nil {
		return nil, err
	}
	return &savepointTx{handlerTx: handlerTx{Tx: nested, cause: tx.cause, deadlocks: tx.deadlocks}, before: *tx.cause}, nil
}

// Exec implements [pgx.Tx].
func (tx *handlerTx) Exec(ctx context.Context, sql string, args ...any) (pgconn.CommandTag, error) {
	if tx.hasEnded() {
		return refusal().Exec()
	}
	tag, err := tx.Tx.Exec(ctx, sql, args...)
	return tag, tx.deadlocks.note(err)
}

// Query implements [pgx.Tx].
func (tx *handlerTx) Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error) {
	if tx.hasEnded() {
		return refusal().Query()
	}
	rows, err := tx.Tx.Query(ctx, sql, args...)
	return watchedRows{rows, tx.deadlocks}, tx.deadlocks.note(err)
}

// QueryRow implements [pgx.Tx].
func (tx *handlerTx) QueryRow(ctx context.Context, sql string, args ...any) pgx.Row {
	if tx.hasEnded() {
		return refusal().QueryRow()
	}
	return watchedRow{tx.Tx.QueryRow(ctx, sql, args...), tx.deadlocks}
}

// SendBatch implements [pgx.Tx].
func (tx *handlerTx) SendBatch(ctx context.Context, b *pgx.Batch) pgx.BatchResults {
	if tx.hasEnded() {
		return refusal()
	}
	return watchedBatch{tx.Tx.SendBatch(ctx, b), tx.deadlocks}
}

// CopyFrom implements [pgx.Tx].
func (tx *handlerTx) CopyFrom(ctx context.Context, table pgx.Identifier, columns []string, rows pgx.CopyFromSource) (int64, error) {
	if tx.hasEnded() {
		return 0, errEnded
	}
	n, err := tx.Tx.CopyFrom(ctx, table, columns, rows)
	return n, tx.deadlocks.note(err)
}

// hasEnded reports whether the connection is outside any transaction. The server's status for that is 'I'.
func (tx *handlerTx) hasEnded() bool { return tx.Conn().PgConn().TxStatus() == 'I' }

// refusal returns the results of a statement that was not sent.
func refusal() pgx.BatchResults { return pgx.FailedBatchResults(&pgx.Batch{}, errEnded) }

// savepointTx is a savepoint of the handler, which the handler ends itself.
type savepointTx struct {
	handlerTx

	// before is a copy of the cause from the start of the savepoint. The cause's list of AfterCommit
	// callbacks is private, so Rollback can restore that list only by assigning the whole copy.
	before handler.Cause
}

// Commit releases the savepoint.
func (tx *savepointTx) Commit(ctx context.Context) error { return tx.Tx.Commit(ctx) }

// Rollback undoes the work since the savepoint, including its AfterCommit callbacks.
func (tx *savepointTx) Rollback(ctx context.Context) error {
	err := tx.Tx.Rollback(ctx)
	if err == nil {
		*tx.cause = tx.before
	}
	return err
}
