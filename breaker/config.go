package breaker

import (
	"cmp"
	"time"
)

// Config configures a [Breaker]. The zero value is ready to use.
type Config struct {
	// Failures is how many consecutive failures open the breaker. Defaults to
	// 3, which is how often an inbox tries a message in memory by default. So one
	// message can open the breaker before the inbox stores it for a later retry.
	Failures uint32

	// Refusals is how many credential refusals (see [Refused]) without a response in
	// between open the breaker. Defaults to 5. If it is negative, refusals never
	// open the breaker.
	Refusals int

	// OpenFor is how long the breaker stays open before a half-open probe. The period
	// doubles after each failed probe, with jitter. Defaults to 2 s.
	OpenFor time.Duration

	// OpenMax caps the open period. Defaults to 30 s. A value below OpenFor is raised to OpenFor.
	OpenMax time.Duration

	// RefusedFor is the fixed open period after credential refusals, which an
	// operator must fix. Defaults to 30 s.
	RefusedFor time.Duration

	// TrialTimeout is the time after which a half-open probe fails and another may start.
	// Defaults to 30 s.
	TrialTimeout time.Duration

	// Patience is how long a call must have run for its caller's expired deadline
	// to count as a failure. A shorter deadline is not evidence against the
	// dependency. Defaults to 1 s. If it is negative, an expired deadline always
	// counts.
	Patience time.Duration

	// IsFailure reports whether the error of a call is the dependency's fault.
	// Any other error counts as a response of the dependency. But if that error's
	// method NotSent() bool returns true, it counts as neither.
	//
	// IsFailure is not called for a caller's cancellation or deadline, a refusal,
	// a rate limit, an error that the provider marks as the stored reply to an
	// idempotency key, handler.ErrNotPrepared, [ErrOpen] of another breaker, or an
	// error for which the ledger of package dedup/calls has not called the provider.
	// If IsFailure is nil, all remaining errors are failures.
	//
	// If an error concerns only one message, such as an invalid address, wrap a sentinel of your own
	// in it, and return false for that sentinel. Otherwise three such messages open the breaker. Do
	// not return false for every permanent error, because a revoked password would then make a dead
	// letter of every message.
	IsFailure func(err error) bool

	// OnChange is called for each state change, sequentially and in order. It
	// must return quickly. It may call the breaker's methods.
	OnChange func(from, to State)
}

func (c Config) withDefaults() Config {
	c.Failures = cmp.Or(c.Failures, 3)
	c.Refusals = cmp.Or(c.Refusals, 5)
	c.OpenFor = cmp.Or(c.OpenFor, 2*time.Second)
	c.OpenMax = cmp.Or(c.OpenMax, 30*time.Second)
	c.OpenMax = max(c.OpenMax, c.OpenFor)
	c.RefusedFor = cmp.Or(c.RefusedFor, 30*time.Second)
	c.TrialTimeout = cmp.Or(c.TrialTimeout, 30*time.Second)
	c.Patience = cmp.Or(c.Patience, time.Second)
	return c
}
