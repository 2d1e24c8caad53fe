package request

import (
	"context"
	"errors"
	"time"
)

// A request that sleeps until a provider is available occupies a worker. So the inbox can instead store
// the message in a line: the queue of messages that wait for one breaker, or for its rate limit. The
// context tells the HTTP transport whether that is possible, so that it can fail the request at once.

// SharedName is the name of the breaker that all names beyond a transport's MaxBreakers share.
const SharedName = "(others)"

// Breaker stands for a *breaker.Breaker. This package cannot name that type, because package breaker
// imports this one.
type Breaker interface{ Name() string }

type linesKey struct{}

// WithLines marks the context of a message that can wait for some breakers without a worker.
// hasLine must be safe for concurrent use.
func WithLines(ctx context.Context, hasLine func(Breaker) bool) context.Context {
	return context.WithValue(ctx, linesKey{}, hasLine)
}

// HasLine reports whether the message of ctx can wait in the line of b.
func HasLine(ctx context.Context, b Breaker) bool {
	hasLine, ok := ctx.Value(linesKey{}).(func(Breaker) bool)
	return ok && hasLine(b)
}

// Expiring marks the error of a call that must be repeated within left. After that the provider
// may have forgotten its idempotency key, and the call may need an operator. The ledger sets this
// mark, so that the inbox can keep the message ahead of a backlog.
func Expiring(err error, left time.Duration) error { return &expiringError{err, left} }

// ExpiresIn returns the time that was given to [Expiring].
func ExpiresIn(err error) (left time.Duration, ok bool) {
	e, ok := errors.AsType[*expiringError](err)
	if !ok {
		return 0, false
	}
	return e.left, true
}

type expiringError struct {
	err  error
	left time.Duration
}

func (e *expiringError) Error() string { return e.err.Error() }
func (e *expiringError) Unwrap() error { return e.err }
