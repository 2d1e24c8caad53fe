package request

import (
	"context"
	"sync/atomic"
)

// Call is one run of a user's function by the ledger (package dedup/calls). Set its exported fields before the
// first use. It is then safe for concurrent use.
type Call struct {
	Admission

	Log *Log

	// HasKey reports that the ledger may repeat the call under its idempotency key.
	HasKey bool

	// IsRepeat reports that the provider may have seen the call's idempotency key before.
	IsRepeat bool

	// SendsOnce reports that nothing protects a repeat, so that not even a [Read] may be resent.
	SendsOnce bool

	// isObserved is nil outside the function of Breaker.Do. Inside, it is set once the Log shows that
	// function's requests: see [RunObserved].
	isObserved *atomic.Bool
}

// Admission lets the ledger control the requests of a call. It must be safe for concurrent use.
type Admission interface {
	// Admit is [Outbound.Admit] for a request of the call.
	Admit(ctx context.Context, o *Outbound) error

	// Watch returns the context with which to send one request. If that request has certainly had no effect,
	// call forget after it has ended. The ledger then judges the call as if the request had not been written.
	// If the base transport has resent a request that is not [Harmless], forget does nothing, because the last
	// response says nothing about the earlier requests.
	Watch(ctx context.Context, effect Effect) (_ context.Context, forget func())

	// NoteRateLimit records that the host has answered with a rate limit.
	NoteRateLimit(limit RateLimit)

	// RateLimitNeedsOperator reports whether an operator must resolve the call after a 429 to its latest
	// request.
	RateLimitNeedsOperator() bool

	// FollowsRequest reports whether the latest request may not be the first under its idempotency key. The
	// earlier one may belong to another process, or the HTTP client may have resent it.
	FollowsRequest() bool
}

type callKey struct{}

// WithCall returns a context whose requests belong to c.
func WithCall(ctx context.Context, c *Call) context.Context {
	return context.WithValue(ctx, callKey{}, c)
}

// CallOf returns the call of ctx, or nil.
func CallOf(ctx context.Context) *Call {
	c, _ := ctx.Value(callKey{}).(*Call)
	return c
}

// NoteRedirect tells the call of ctx, if there is one, that an HTTP client has followed a redirect. The error
// of the later request says nothing about the first, which the provider may have executed.
func NoteRedirect(ctx context.Context) {
	if c := CallOf(ctx); c != nil {
		c.Log.update(func(e *entries) { e.redirected = true })
	}
}

// BeginExchange tells the call of ctx, if there is one, that httpbreaker sends a request. The ledger can then
// tell that request from one of another client. Call [EndExchange] once the base transport has returned.
func BeginExchange(ctx context.Context) {
	if c := CallOf(ctx); c != nil {
		c.Log.update(func(e *entries) { e.exchanges++ })
	}
}

// EndExchange ends the request of [BeginExchange].
func EndExchange(ctx context.Context) {
	if c := CallOf(ctx); c != nil {
		c.Log.update(func(e *entries) { e.exchanges-- })
	}
}
