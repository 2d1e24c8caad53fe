package twopass

import (
	"context"
	"time"
)

type leaseKey struct{}

// Extender gives a stored message its full lease. If it fails, it returns that lease, and otherwise 0.
// It must be safe for concurrent use, also after its step has ended.
type Extender func(context.Context) (missing time.Duration)

// WithShortLease marks the context of a step whose stored message has only a short lease.
func WithShortLease(ctx context.Context, extend Extender) context.Context {
	return context.WithValue(ctx, leaseKey{}, extend)
}

// ExtendLease gives the message of ctx its full lease. Where that is impossible, it returns
// that lease. The caller must then itself keep other workers away for so long.
func ExtendLease(ctx context.Context) (missing time.Duration) {
	if p := Running(ctx); p != nil { // its transaction locks the row
		return p.MissingLease
	}
	if extend, ok := ctx.Value(leaseKey{}).(Extender); ok {
		return extend(ctx)
	}
	return 0
}
