package ratelimit

import "context"

// Hold is the rate limit of one breaker. It is safe for concurrent use.
type Hold interface {
	// Wait returns nil if requests may be sent. Otherwise it sleeps for a short time, unless the
	// message can join a line. If the hold still lasts, its error wraps [ErrHeld].
	Wait(ctx context.Context) error
}

// Call is an attempt that the ledger has recorded. The transport tells it about the limits that
// its requests meet. It must be safe for concurrent use.
type Call interface {
	// Refused reports that the host has asked for a wait.
	Refused(h Hold)

	// Held reports a request that h holds back. After true the request must fail at once, because
	// the ledger does the waiting. After false it must sleep, even if its message can join a line.
	Held(h Hold) (ledgerWaits bool)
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
