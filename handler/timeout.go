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
var ErrRouteTimeout = errors.New("route timeout")

// Timeout returns a middleware that gives its route less time than the
// consumer's handler timeout. It cancels the context after limit. A handler
// that ignores its context is left to the engine's watchdog. A handler that
// returns after the limit fails with [ErrRouteTimeout], even if it returns nil:
// its last statements may not have been sent. With a [Prepared] handler, the limit
// applies twice: up to the end of its prepare function, and to its second pass.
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
