package relayhint

import (
	"context"
	"time"
)

type attemptTimeoutKey struct{}

// WithAttemptTimeout returns a context that tells a publisher the relay's AttemptTimeout. The context's
// deadline cannot do that, because decoding and validation use a part of the attempt. Unlike a method of
// the publisher, a context also passes through the user's wrappers.
func WithAttemptTimeout(ctx context.Context, timeout time.Duration) context.Context {
	return context.WithValue(ctx, attemptTimeoutKey{}, timeout)
}

// AttemptTimeout returns the timeout that [WithAttemptTimeout] has put into ctx, or 0.
func AttemptTimeout(ctx context.Context) time.Duration {
	timeout, _ := ctx.Value(attemptTimeoutKey{}).(time.Duration)
	return timeout
}
