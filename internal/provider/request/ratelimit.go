package request

import "context"

// RateLimit is the rate limit of one breaker. Package httpbreaker implements it. It is safe for concurrent use.
type RateLimit interface {
	// Wait returns nil if requests may be sent. During a limit, it first sleeps as s says, and returns an
	// error that wraps [ErrHeld] if the limit still lasts.
	Wait(ctx context.Context, s Sleep) error

	// IsActive reports whether the limit holds requests back now.
	IsActive() bool

	// EndsSoon reports whether the limit lasts, but no longer than Wait may sleep.
	EndsSoon(ctx context.Context) bool

	// Breaker returns the breaker that the limit belongs to.
	Breaker() Breaker
}
