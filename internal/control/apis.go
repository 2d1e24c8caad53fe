package control

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
)

// Requests counts the requests of an API with idempotency keys, each under one outcome.
// It is safe for concurrent use.
type Requests struct {
	API string

	// Ran counts the requests that got a new response from their handler, and Repeated those that got the
	// stored one. Refused counts the errors with a status below 500, and Failed all other requests.
	Ran, Repeated, Refused, Failed atomic.Int64
}

// APIs lists the request counts of each idempotency.Keys whose Run was passed to one service. The zero
// value is ready. It is safe for concurrent use.
//
// The metrics need these counts, but a semel.Telemetry is given only inboxes and relays. So it finds the
// list through them, in [Inbox.APIs] and [Relay.APIs]. That also works with a Telemetry that a user has
// wrapped.
type APIs struct {
	// mu guards all.
	mu  sync.Mutex
	all []*Requests
}

// All returns the counts of each API. A nil list is empty.
func (a *APIs) All() []*Requests {
	if a == nil {
		return nil
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.Clone(a.all)
}

type apisKey struct{}

// WithAPIs passes the list of a service to its tasks.
func WithAPIs(ctx context.Context, apis *APIs) context.Context {
	return context.WithValue(ctx, apisKey{}, apis)
}

// AddAPI adds requests to the list that [WithAPIs] has set, if there is one. It adds each value only once.
func AddAPI(ctx context.Context, requests *Requests) {
	a, ok := ctx.Value(apisKey{}).(*APIs)
	if !ok {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if !slices.Contains(a.all, requests) {
		a.all = append(a.all, requests)
	}
}
