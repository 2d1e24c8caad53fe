package request

import (
	"context"
	"net/http/httptrace"
	"sync/atomic"
)

// RunObserved calls fn for Breaker.Do, and keeps the log of the ledger's [Call] complete.
//
// If fn makes HTTP requests or uses another breaker, it is observed: the log shows what it has sent.
// Otherwise fn may have reached the provider in another way, such as gRPC, so it counts as a write. None
// of this is needed if the provider has idempotency keys.
func RunObserved(ctx context.Context, fn func(context.Context) error) error {
	outer := CallOf(ctx)
	if outer == nil || outer.HasKey {
		return fn(ctx)
	}
	outer.markObserved()
	outer.Log.update((*entries).begin)

	c := *outer // do not attribute other goroutines' requests to this function
	c.isObserved = new(atomic.Bool)
	err := fn(httptrace.WithClientTrace(WithCall(ctx, &c), &httptrace.ClientTrace{WroteHeaders: c.markObserved}))
	if !IsNotSent(err) && !c.isObserved.Load() {
		c.Log.update(func(e *entries) { e.writes++ })
	}
	return err
}

func (c *Call) markObserved() {
	if c.isObserved != nil {
		c.isObserved.Store(true)
	}
}
