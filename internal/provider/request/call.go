package request

import (
	"context"
	"sync/atomic"
)

// Call is one run of a user's function by the ledger (package dedup/calls). Set its exported fields before the
// first use. It is then safe for concurrent use.
type Call struct {
	Admission

	Log Log

	// HasKey reports that the ledger may repeat the call under its idempotency key.
	HasKey bool

	// IsRepeat reports that the provider may have seen the call's idempotency key before.
	IsRepeat bool

	redirected atomic.Bool
}

// Admission is the ledger's part in the requests of a call. It must be safe for concurrent use.
type Admission interface {
	// Admit is [Outbound.Admit] for a request of the call.
	Admit(ctx context.Context, o *Outbound) error

	// Refused reports that the host has asked for a wait.
	Refused(limit Limit)

	// RefusalNeedsOperator reports whether an operator must resolve the call after a 429 to its latest
	// request.
	RefusalNeedsOperator() bool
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
		c.redirected.Store(true)
	}
}

// WasRedirected reports whether [NoteRedirect] was called for c.
func (c *Call) WasRedirected() bool { return c.redirected.Load() }
