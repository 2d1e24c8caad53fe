package handler

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
)

// ErrRouteTimeout is returned by [Timeout] when its route ran out of time. It
// is an ordinary failed attempt.
var ErrRouteTimeout = errors.New("handler.Timeout limit exceeded")

// Timeout returns a middleware that gives its route, the handler that it wraps, less time than the
// consumer's handler timeout. It cancels the context after limit. It cannot stop a handler that ignores
// its context: that is left to the inbox, see its Config.WatchdogGrace. A handler that
// returns after the limit fails with [ErrRouteTimeout], even if it returns nil:
// its last statements might not have been sent.
//
// With a [Prepared] handler, the limit applies twice. The first period ends with the prepare function.
// A new period begins for the second pass, in which the handler writes to the database.
//
// It panics if limit is not positive.
func Timeout(limit time.Duration) Middleware {
	if limit <= 0 {
		panic("handler: Timeout limit must be positive")
	}
	return func(next Func) Func {
		return func(ctx context.Context, tx pgx.Tx, msg *Message) error {
			ctx, cancel := context.WithTimeoutCause(ctx, limit, ErrRouteTimeout)
			defer cancel()
			err := next(ctx, tx, msg)
			if context.Cause(ctx) == ErrRouteTimeout { //nolint:errorlint // the cause is ours, set above
				return fmt.Errorf("%w after %s: %w", ErrRouteTimeout, limit, cmp.Or(err, ctx.Err()))
			}
			return err
		}
	}
}
