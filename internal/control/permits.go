package control

import (
	"context"

	"golang.org/x/sync/semaphore"
)

// HandlerConns returns how many of a pool's connections all handlers of a service may hold together. A
// semaphore with that many permits enforces it.
//
// Only a handler holds a connection for long, or while it waits for a second one. Relays, webhooks, outage
// checks and the ledger run short statements, so they can share the two connections that remain.
func HandlerConns(maxConns int32) int { return max(int(maxConns)-2, 1) }

// permitsKey is generic so that a transport, which imports this package, need not import pgxpool.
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
