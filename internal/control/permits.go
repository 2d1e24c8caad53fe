package control

import (
	"context"

	"golang.org/x/sync/semaphore"
)

// HandlerConns returns the number of a service's permits: the connections that all its handlers may hold.
//
// Only a handler holds a connection for long, or while it waits for a second one. Relays,
// webhooks, probes and the ledger run short statements, so they can queue for the other two.
func HandlerConns(maxConns int32) int { return max(int(maxConns)-2, 1) }

// permitsKey is generic so that a transport, which imports this package, compiles no pool.
type permitsKey[Pool any] struct{ pool *Pool }

// WithPermits tells the tasks of a service which permits its handlers take for a connection of pool.
func WithPermits[Pool any](ctx context.Context, pool *Pool, permits *semaphore.Weighted) context.Context {
	return context.WithValue(ctx, permitsKey[Pool]{pool}, permits)
}

// Permits returns the permits that [WithPermits] has set for pool, or nil.
func Permits[Pool any](ctx context.Context, pool *Pool) *semaphore.Weighted {
	permits, _ := ctx.Value(permitsKey[Pool]{pool}).(*semaphore.Weighted)
	return permits
}
