package sqltx

import (
	"context"
	"database/sql"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/handler"
)

// ErrEngineOwnsTx is returned by Commit and Rollback of a handler's transaction.
// After either call, database/sql rejects all statements, so some of the handler's writes may be missing.
// The attempt therefore fails even if the handler ignores this error, as in "defer tx.Rollback()".
var ErrEngineOwnsTx = errors.New("do not call or defer Commit or Rollback: Semel ends this transaction when the handler returns")

var errStillInUse = errors.New("a goroutine still used the transaction when the handler returned: wait for it in the handler")

// Func returns a handler that passes its transaction to h as a *sql.Tx. Use it if the payload is
// not JSON, or inside another handler. Otherwise use [JSON]. The rules of [handler.Func] apply. It
// is safe for concurrent use if h is.
//
// When h returns, its open rows are closed. Later statements on tx fail with
// [sql.ErrTxDone], even while the transaction continues for a batch. If a statement
// is still running in another goroutine, the connection is closed and the attempt fails.
//
// It panics if h is nil.
func Func(h func(ctx context.Context, tx *sql.Tx, msg *handler.Message) error) handler.Func {
	if h == nil {
		panic("sqltx: handler is nil")
	}
	return func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		return run(ctx, tx, func(tx *sql.Tx) error { return h(ctx, tx, msg) })
	}
}

// JSON is like [handler.JSON], but for code that uses database/sql. It decodes the payload in the
// same way, and passes the transaction as [Func] does.
//
// It panics if h is nil, or if the fields of the struct T are all unexported.
func JSON[T any](h func(ctx context.Context, tx *sql.Tx, value T, msg *handler.Message) error) handler.Func {
	if h == nil {
		panic("sqltx: JSON handler is nil")
	}
	return handler.JSON(func(ctx context.Context, tx pgx.Tx, value T, msg *handler.Message) error {
		return run(ctx, tx, func(tx *sql.Tx) error { return h(ctx, tx, value, msg) })
	})
}

// run presents tx as a *sql.Tx, through the driver of [conn], and calls work with it. Afterwards that
// *sql.Tx can no longer reach tx.
func run(ctx context.Context, tx pgx.Tx, work func(*sql.Tx) error) (err error) {
	c := &conn{tx: tx, handlerCtx: ctx}

	// Each call opens its own sql.DB. A sql.DB runs a goroutine until it is closed, and a shared one would
	// never be closed.
	db := sql.OpenDB(connector{c})
	defer db.Close() //nolint:errcheck // conn.Close cannot fail

	// The sql.Tx is ended by cancelling its context, which releases it in the background. A call of
	// Rollback could block forever, for example on open rows that were scanned into sql.RawBytes.
	lifetime, release := context.WithCancel(context.Background())
	defer release()
	defer func() {
		// detach returns tx to the engine. It reports true if it had to interrupt a running statement.
		if c.detach() {
			err = errors.Join(err, errStillInUse)
		} else if zoneErr := c.leaveZone(ctx, tx); err == nil {
			err = zoneErr
		}
	}()
	sqlTx, err := db.BeginTx(lifetime, nil)
	if err != nil {
		return fmt.Errorf("open the transaction for database/sql: %w", err)
	}

	err = c.explainStatements(func() error { return work(sqlTx) })

	// If the handler has called Commit or Rollback, the attempt must fail, and should say why.
	switch refused := c.refused.Load(); {
	case refused && err == nil:
		return ErrEngineOwnsTx
	case refused && errors.Is(err, sql.ErrTxDone):
		return fmt.Errorf("%w: %w", ErrEngineOwnsTx, err)
	}
	return err
}
