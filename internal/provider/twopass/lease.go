package twopass

import "context"

type leaseKey struct{}

// WithShortLease marks the context of a step whose stored message has only a short lease.
// Extend must be safe for concurrent use, also after the step has ended.
func WithShortLease(ctx context.Context, extend func(context.Context)) context.Context {
	return context.WithValue(ctx, leaseKey{}, extend)
}

// ExtendLease gives the message its full lease, if ctx comes from [WithShortLease].
func ExtendLease(ctx context.Context) {
	if extend, ok := ctx.Value(leaseKey{}).(func(context.Context)); ok {
		extend(ctx)
	}
}
