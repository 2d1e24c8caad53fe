package request

import (
	"context"
	"net/http/httptrace"
	"sync/atomic"
)

// RunObserved calls fn for Breaker.Do. Unless the provider has idempotency keys, a [Call] must assume that fn has had
// an effect. It need not if fn has made HTTP requests or used another breaker, because those are in its log.
func RunObserved(ctx context.Context, fn func(context.Context) error) error {
	outer := CallOf(ctx)
	if outer == nil || outer.HasKey {
		return fn(ctx)
	}
	outer.markObserved()
	outer.Log.update((*entries).begin)

	c := *outer // other goroutines of the call must not explain this function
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
