package attempt

import (
	"context"
	"errors"
	"sync/atomic"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox/internal/result"
	"github.com/semel-go/semel/internal/txscope"
)

// handlerTx is the transaction as a handler sees it. It refuses Commit and
// Rollback, and records statements that fail in the client. The server never
// sees such a statement, so it would commit the transaction without it.
//
// The records are in [txState], and [transaction.verify] reads them after the handler has returned.
type handlerTx struct {
	pgx.Tx
	*txState

	// closed is an unrelated transaction that has ended, and so refuses every statement. After the handler has
	// returned, [handlerTx.LargeObjects] uses it instead of Tx, because that method cannot return an error.
	closed pgx.Tx

	// collections points to the batch's postponed work (see [collection]). It is nil outside a batch, and in a
	// savepoint.
	collections *[]*collection

	// key is the key of the handler's message in a batch. forKey reports that the statements
	// of this view concern only that key, see [handlerTx.ForKey].
	key    []byte
	forKey bool

	// collected reports that a postponed function uses this transaction. See [collection].
	collected bool
}

// Commit returns an error, because only the engine may end the transaction.
func (*handlerTx) Commit(context.Context) error {
	return errors.New("do not call Commit: Semel commits this transaction when the handler returns nil")
}

// Rollback returns an error, because only the engine may end the transaction.
func (*handlerTx) Rollback(context.Context) error {
	return errors.New("do not call Rollback: Semel rolls this transaction back when the handler returns an error")
}

// Begin implements [pgx.Tx].
func (tx *handlerTx) Begin(ctx context.Context) (pgx.Tx, error) {
	ctx, err := tx.beginStatement(ctx)
	if err != nil {
		return nil, err
	}
	nested, err := tx.Tx.Begin(ctx)
	if err != nil {
		return nil, tx.endStatement(err)
	}
	savepoint := &savepointTx{handlerTx: handlerTx{Tx: nested, txState: tx.txState, closed: tx.closed}}
	tx.update(savepoint.remember)
	return savepoint, tx.endStatement(nil)
}

// Exec implements [pgx.Tx]. It also watches for SQL that controls the transaction, such as SAVEPOINT.
//
// tx.unsent is the error of the first statement that has failed in the client, and it fails the attempt. A
// handler may recover from such a failure by a rollback to an earlier savepoint. So SAVEPOINT copies unsent
// to atSavepoint, and ROLLBACK TO copies it back.
func (tx *handlerTx) Exec(ctx context.Context, sql string, args ...any) (pgconn.CommandTag, error) {
	ctx, err := tx.beginStatement(ctx)
	if err != nil {
		return pgconn.CommandTag{}, err
	}
	tag, err := tx.Tx.Exec(ctx, sql, args...)
	switch {
	case err != nil:
	case tag.String() == "SAVEPOINT":
		tx.update(func() {
			tx.savepoint = true
			// If an earlier handler of the batch has a savepoint too, a rollback may go to that one. So
			// atSavepoint then keeps the error that [transaction.call] has set.
			if !tx.inherited {
				tx.atSavepoint = tx.unsent
			}
		})
	case tag.String() == "ROLLBACK": // also the tag of ROLLBACK TO SAVEPOINT, which undoes later failures
		tx.update(func() { tx.unsent = tx.atSavepoint })
	case tx.pg().TxStatus() == 'I': // no transaction is open any more, so the statement has committed
		tx.update(func() { tx.escaped = true })
	}
	return tag, tx.endStatement(err)
}

// Query implements [pgx.Tx].
func (tx *handlerTx) Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error) {
	ctx, err := tx.beginStatement(ctx)
	if err != nil {
		return refusal(err).Query()
	}
	rows, err := tx.Tx.Query(ctx, sql, args...)
	if err != nil {
		return rows, tx.endStatement(err)
	}
	return &handlerRows{Rows: rows, openResult: openResult{state: tx.txState}}, nil
}

// QueryRow implements [pgx.Tx].
func (tx *handlerTx) QueryRow(ctx context.Context, sql string, args ...any) pgx.Row {
	ctx, err := tx.beginStatement(ctx)
	if err != nil {
		return refusal(err).QueryRow()
	}
	return &handlerRow{row: tx.Tx.QueryRow(ctx, sql, args...), openResult: openResult{state: tx.txState}}
}

// Prepare implements [pgx.Tx].
func (tx *handlerTx) Prepare(ctx context.Context, name, sql string) (*pgconn.StatementDescription, error) {
	ctx, err := tx.beginStatement(ctx)
	if err != nil {
		return nil, err
	}
	description, err := tx.Tx.Prepare(ctx, name, sql)
	return description, tx.endStatement(err)
}

// CopyFrom implements [pgx.Tx].
func (tx *handlerTx) CopyFrom(ctx context.Context, table pgx.Identifier, columns []string, rows pgx.CopyFromSource) (int64, error) {
	ctx, err := tx.beginStatement(ctx)
	if err != nil {
		return 0, err
	}
	n, err := tx.Tx.CopyFrom(ctx, table, columns, rows)
	return n, tx.endStatement(err)
}

// SendBatch implements [pgx.Tx].
func (tx *handlerTx) SendBatch(ctx context.Context, b *pgx.Batch) pgx.BatchResults {
	ctx, err := tx.beginStatement(ctx)
	if err != nil {
		return refusal(err)
	}
	results := &handlerBatch{openResult: openResult{state: tx.txState}, pg: tx.pg(), wasOpen: tx.pg().TxStatus() != 'I'}
	results.BatchResults = tx.Tx.SendBatch(ctx, results.watch(b))
	return results
}

// Conn implements [pgx.Tx]. The engine cannot see the statements on the connection.
func (tx *handlerTx) Conn() *pgx.Conn {
	tx.update(tx.noteUse)
	return tx.Tx.Conn()
}

// LargeObjects implements [pgx.Tx]. The engine cannot see their statements.
func (tx *handlerTx) LargeObjects() pgx.LargeObjects {
	target := tx.closed // after the handler has returned, update does nothing and leaves this value
	tx.update(func() {
		tx.noteUse()
		target = tx.Tx
	})
	return target.LargeObjects()
}

func (tx *handlerTx) pg() *pgconn.PgConn { return tx.Tx.Conn().PgConn() }

// beginStatement takes the connection, and returns the context for the next statement. If pgx will not
// send that statement, beginStatement records the reason now, because a query reports it only when the
// handler reads the rows.
func (tx *handlerTx) beginStatement(ctx context.Context) (context.Context, error) {
	if err := tx.take(); err != nil {
		return ctx, tx.record(err)
	}
	tx.update(tx.noteUse)
	switch pg := tx.pg(); {
	case pg.IsBusy(): // the handler has opened rows on the connection itself
		return ctx, tx.endStatement(errBusy)
	case pg.TxStatus() == 'I':
		// The handler has ended the transaction, so the statement would commit by itself, in every attempt.
		// With a cancelled context, pgx does not send it.
		refused, cancel := context.WithCancelCause(ctx)
		cancel(result.ErrTxEnded)
		return refused, nil
	}
	_ = tx.record(ctx.Err())
	return ctx, nil
}

// endStatement releases the connection that beginStatement took. It records err and returns it.
func (tx *handlerTx) endStatement(err error) error {
	defer tx.release(err)
	return tx.record(err)
}

// savepointTx is a savepoint of the handler, which the handler ends itself.
type savepointTx struct {
	handlerTx
	ended atomic.Bool

	// These fields hold txState.unsent and txState.causes as they were at the savepoint.
	unsentBefore error
	causesBefore []handler.Cause
}

// Commit releases the savepoint.
func (tx *savepointTx) Commit(ctx context.Context) error { return tx.end(ctx, tx.Tx.Commit) }

// Rollback undoes the work since the savepoint, including its failures and its AfterCommit callbacks.
func (tx *savepointTx) Rollback(ctx context.Context) error {
	err := tx.end(ctx, tx.Tx.Rollback)
	switch {
	case err == nil:
		tx.update(tx.restore)
	case !errors.Is(err, pgx.ErrTxClosed): // a deferred Rollback after Commit is harmless
		return tx.record(err)
	}
	return err
}

func (tx *savepointTx) end(ctx context.Context, send func(context.Context) error) error {
	if tx.ended.Swap(true) {
		return pgx.ErrTxClosed
	}
	if err := tx.take(); err != nil {
		return err
	}
	err := send(ctx)
	tx.release(err)
	return err
}

// remember saves the state that a rollback restores. It copies each whole [handler.Cause], because this
// package has no other access to the AfterCommit callbacks in it.
func (tx *savepointTx) remember() {
	tx.unsentBefore, tx.causesBefore = tx.unsent, make([]handler.Cause, len(tx.causes))
	for i, cause := range tx.causes {
		if cause != nil { // middleware may have removed it from the context
			tx.causesBefore[i] = *cause
		}
	}
}

// restore drops the failures and callbacks that were added since the savepoint.
func (tx *savepointTx) restore() {
	tx.unsent = tx.unsentBefore
	for i, cause := range tx.causes {
		if cause != nil {
			txscope.RestoreCallbacks(cause, tx.causesBefore[i])
		}
	}
}
