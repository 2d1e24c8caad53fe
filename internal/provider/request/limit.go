package request

import "context"

// Limit is the rate limit of one breaker. Package httpbreaker implements it. It is safe for concurrent use.
type Limit interface {
	// Wait returns nil if requests may be sent. During a limit, it first sleeps as s says, and returns an
	// error that wraps [ErrHeld] if the limit still lasts.
	Wait(ctx context.Context, s Sleep) error

	// Lasts reports whether the limit holds requests back now.
	Lasts() bool

	// EndsSoon reports whether the limit lasts, but no longer than Wait may sleep.
	EndsSoon(ctx context.Context) bool

	// Breaker returns the breaker that the limit belongs to.
	Breaker() Breaker
}

// Call is one run of a user's function by the ledger (package dedup/calls), which implements it. The
// transport of package httpbreaker calls Admit before each request of that function, and Refused if a
// request meets a rate limit. A Call must be safe for concurrent use.
type Call interface {
	// Refused reports that the host has asked for a wait.
	Refused(limit Limit)

	// Admit waits for the end of the limit and for s, the request's place under the breaker's cap on concurrent
	// requests. It is called instead of [Await]. After an error, the request must not be sent.
	Admit(ctx context.Context, s Slot, limit Limit) error

	// RefusalNeedsOperator reports whether an operator must resolve the call after a 429 to its latest
	// request.
	RefusalNeedsOperator() bool
}

type callKey struct{}

// WithCall returns a context whose requests belong to c.
func WithCall(ctx context.Context, c Call) context.Context {
	return context.WithValue(ctx, callKey{}, c)
}

// CallOf returns the call of ctx, or nil.
func CallOf(ctx context.Context) Call {
	c, _ := ctx.Value(callKey{}).(Call)
	return c
}
