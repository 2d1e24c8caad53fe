// Package jitter computes all of Semel's backoffs. With full jitter, the n-th delay
// is drawn uniformly from 0 to min(ceiling, base·2ⁿ⁻¹), where n counts from 1.
// This spreads simultaneous retries better than a fixed schedule
// (https://aws.amazon.com/blogs/architecture/exponential-backoff-and-jitter/).
package jitter

import (
	"math/rand/v2"
	"time"

	"github.com/cenkalti/backoff/v4"
)

// New returns a backoff with full jitter that never gives up. It is not safe
// for concurrent use.
//
// The library draws from interval·(1±RandomizationFactor), so intervals at
// half the ceiling and a factor of 1 give exactly [0, ceiling].
func New(base, ceiling time.Duration) *backoff.ExponentialBackOff {
	b := &backoff.ExponentialBackOff{
		InitialInterval:     min(base, ceiling) / 2,
		RandomizationFactor: 1,
		Multiplier:          2,
		MaxInterval:         ceiling / 2,
		MaxElapsedTime:      0, // the default stops after 15 minutes
		Stop:                backoff.Stop,
		Clock:               backoff.SystemClock,
	}
	b.Reset()
	return b
}

// Draw returns the n-th delay, for callers that store their own attempt count.
// It is random, from 0 to [Longest].
func Draw(base, ceiling time.Duration, n int) time.Duration {
	return rand.N(Longest(base, ceiling, n) + 1)
}

// Longest returns the n-th delay without jitter: min(ceiling, base·2ⁿ⁻¹). It serves callers that
// need the bound itself, or apply their own jitter.
//
// n counts from 1. A lower value, for example from a manually edited row, is treated as 1.
// If base is not positive, the result is ceiling.
func Longest(base, ceiling time.Duration, n int) time.Duration {
	// The ceiling is shifted instead of base, which could overflow.
	if doublings := max(n, 1) - 1; base > 0 && base <= ceiling>>doublings {
		return base << doublings
	}
	return ceiling
}
