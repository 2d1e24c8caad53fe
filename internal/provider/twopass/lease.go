package twopass

import (
	"context"
	"time"
)

// A process leases a stored message to keep other workers away from it. With a short lease, another
// process can take over soon after a crash. But another worker must not take over early during a call that
// it could not repeat. So before such a call, the ledger asks for the full, longer lease.

type leaseKey struct{}

// Extender gives a stored message its full lease, and returns 0. If it fails, it returns the duration of
// the full lease. It must be safe for concurrent use, also after the message's [Step] has ended.
type Extender func(context.Context) (missing time.Duration)

// WithShortLease marks the context of a [Step], the work that runs outside the handler's transaction, if its
// stored message has only a short lease.
func WithShortLease(ctx context.Context, extend Extender) context.Context {
	return context.WithValue(ctx, leaseKey{}, extend)
}

// ExtendLease gives the message of ctx its full lease, and returns 0. Where that is impossible, it returns
// the duration of the full lease. The caller must then itself keep other workers away for so long.
func ExtendLease(ctx context.Context) (missing time.Duration) {
	// Inside a handler, the lease cannot be extended: the handler's transaction locks the message's row, so an
	// update would block. MissingLease is 0 if the message has its full lease already.
	if p := Running(ctx); p != nil {
		return p.MissingLease
	}
	if extend, ok := ctx.Value(leaseKey{}).(Extender); ok {
		return extend(ctx)
	}
	return 0
}
