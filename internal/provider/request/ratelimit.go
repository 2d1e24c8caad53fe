package request

import "context"

// RateLimit is the rate limit of one breaker. Package httpbreaker implements it. It is safe for concurrent use.
type RateLimit interface {
	// Wait returns nil if requests may be sent. While the limit is active, it first sleeps as s says, and
	// returns an error that wraps [ErrHeld] if the limit is still active then.
	Wait(ctx context.Context, s Sleep) error

	// IsActive reports whether the limit is blocking requests now.
	IsActive() bool

	// EndsSoon reports whether the limit is active, and ends within the time that Wait may sleep.
	EndsSoon(ctx context.Context) bool

	// Breaker returns the breaker that the limit belongs to.
	Breaker() Breaker
}
