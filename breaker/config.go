package breaker

import (
	"cmp"
	"time"
)

// Config configures a [Breaker]. The zero value is ready to use.
type Config struct {
	// Failures is the number of failures in a row that open the breaker. Defaults to 3.
	//
	// The default equals the number of attempts that a consumer makes in memory. A single message
	// can therefore open the breaker before it is stored in the inbox for a later retry.
	Failures uint32

	// Refusals is the number of times in a row that the dependency must reject the credentials to
	// open the breaker. See [Refused]. Any other response resets the count. Defaults to 5. If it is
	// negative, rejected credentials never open the breaker.
	Refusals int

	// OpenFor is how long the breaker stays open before it lets a half-open probe through. This
	// period doubles after each failed probe, and has random jitter. Defaults to 2 s.
	OpenFor time.Duration

	// OpenMax is the limit up to which the period in OpenFor doubles. Defaults to 30 s. A value
	// below OpenFor is raised to OpenFor.
	OpenMax time.Duration

	// RefusedFor is how long the breaker stays open after the credentials were rejected. This
	// period does not grow. An operator must fix the credentials. Defaults to 30 s.
	RefusedFor time.Duration

	// TrialTimeout is how long a half-open probe may run before it counts as failed and another
	// probe may start. Defaults to 30 s.
	TrialTimeout time.Duration

	// Patience is how long a call must have run before the expiry of the caller's deadline counts
	// as a failure. If the caller allowed less time than this, the timeout does not show that the
	// dependency is failing. Defaults to 1 s. If it is negative, an expired deadline always counts
	// as a failure.
	Patience time.Duration

	// IsFailure reports whether the error of a call is the dependency's fault. If it returns false,
	// the error counts as a response from the dependency, unless the error's method NotSent() bool
	// returns true. In that case, the error counts as neither a failure nor a response. By default,
	// every error is a failure, except for those that the breaker classifies itself.
	//
	// The breaker classifies these errors itself, without calling IsFailure: the caller's
	// cancellation or deadline, rejected credentials, a rate limit, an error that the provider
	// marks as its stored reply for an idempotency key, handler.ErrNotPrepared, the [ErrOpen] of
	// another breaker, and an error for which the call ledger of package dedup/calls has not
	// contacted the provider.
	//
	// Some errors concern only one message, such as an invalid address. Wrap a sentinel error of
	// your own in them, and return false for that sentinel. Otherwise three such messages open the
	// breaker. Do not return false for every permanent error, because a revoked password would then
	// turn every message into a dead letter.
	IsFailure func(err error) bool

	// OnChange is called each time that the breaker's state changes. The calls are made one at a
	// time and in order. The function must return quickly, and may call the breaker's methods.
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
