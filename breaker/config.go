package breaker

import (
	"cmp"
	"time"
)

// Config configures a [Breaker]. The zero value is ready to use.
type Config struct {
	// Failures is the number of consecutive failures after which the breaker opens. Defaults to 3.
	//
	// The default matches the number of attempts that a consumer makes in memory. A single failing
	// message can therefore open the breaker before the message is moved to the inbox for a later
	// retry.
	Failures uint32

	// Refusals is the number of consecutive authentication failures (rejected credentials) after
	// which the breaker opens. See [Refused]. Any other response resets the count. Defaults to 5.
	// If it is negative, rejected credentials never open the breaker.
	Refusals int

	// OpenFor is how long the breaker initially stays open before it allows a test call, known as a
	// half-open probe. This period doubles after each failed probe, and includes random jitter.
	// Defaults to 2 s.
	OpenFor time.Duration

	// OpenMax is the upper limit on the open period, which starts at OpenFor and doubles after each
	// failed probe. Defaults to 30 s. A value below OpenFor is raised to OpenFor.
	OpenMax time.Duration

	// RefusedFor is how long the breaker stays open if rejected credentials caused it to open. This
	// period does not increase. An operator must fix the credentials. Defaults to 30 s.
	RefusedFor time.Duration

	// TrialTimeout is how long the breaker waits for a half-open probe before it treats the probe
	// as failed and allows another one. Defaults to 30 s.
	TrialTimeout time.Duration

	// Patience prevents short deadlines from opening the breaker: a call that reaches its caller's
	// deadline counts as a failure only if it ran for at least this long. A deadline shorter than
	// Patience can expire even if the dependency is healthy. Defaults to 1 s. If it is negative, an
	// expired deadline always counts as a failure.
	Patience time.Duration

	// IsFailure reports whether an error should count as a failure of the dependency. If it returns
	// false, the breaker treats the error as a normal response from the dependency. The exception
	// is an error with a NotSent() bool method that returns true, which counts as neither a failure
	// nor a response. By default, every error counts as a failure, except for special cases such as
	// cancellations and rate limits.
	//
	// The breaker handles these special cases without calling IsFailure: the caller's cancellation
	// or deadline, rejected credentials, a rate limit, an error that the provider marks as its
	// stored reply for an idempotency key, handler.ErrNotPrepared, the [ErrOpen] of another
	// breaker, and an error that the call ledger in package dedup/calls returned without contacting
	// the provider.
	//
	// Some errors, such as an invalid address, affect only one message. Have these errors wrap your
	// own sentinel error, and return false for that sentinel. Otherwise, three such messages would
	// open the breaker. Do not return false for every permanent error, because a revoked password
	// would then turn every message into a dead letter.
	IsFailure func(err error) bool

	// OnChange is called whenever the breaker changes state. The calls are made one at a time and
	// in order. The function must return quickly, and may call the breaker's methods.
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
