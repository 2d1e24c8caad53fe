package handler

import (
	"context"

	"github.com/jackc/pgx/v5"
)

// Func is a function that handles one message. Write one yourself only if the payload is not JSON,
// and otherwise use [JSON]. A handler makes its changes through tx, in which Semel has already
// recorded the message id. Semel begins and ends the transaction. The package documentation
// explains how errors are treated.
//
// A write through a pool or another transaction can be applied twice. A process
// logs a warning if none of its first 20 processed messages has used tx.
//
// The handler must not execute COMMIT or ROLLBACK, or turn synchronous_commit off. If it
// returns nil after ctx has ended, or after a statement that failed or was not
// sent, nothing is committed.
//
// The exception is a statement that fails in a savepoint (tx.Begin). If the handler rolls that
// savepoint back and returns nil, its other writes commit. But after a deadlock or a serialization
// failure, nothing commits and the handler runs again.
type Func func(ctx context.Context, tx pgx.Tx, msg *Message) error

// Middleware wraps a [Func]. It runs inside the transaction and must be safe
// for concurrent use. A message must never make it panic.
//
// It runs after the message's id is recorded, so it sees no duplicates, and its writes commit with
// those of the handler. Follow these rules in your own:
//
//   - You may change the message, because each attempt has its own copy.
//   - Skip a message with [Skip]. If you only return nil, the message counts as processed.
//   - Do not call the next handler again after an error. Return the error, and Semel retries
//     in a new transaction.
//   - Wrap errors with %w, so that marks such as [Permanent] stay visible.
//   - Ignore [ErrNotPrepared] where you count or log errors: see [Prepared].
type Middleware func(Func) Func

// Chain wraps h in middlewares; the first one listed runs first.
func Chain(h Func, middlewares ...Middleware) Func {
	for i := len(middlewares) - 1; i >= 0; i-- {
		h = middlewares[i](h)
	}
	return h
}
