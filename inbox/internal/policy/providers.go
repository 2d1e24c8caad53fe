package policy

import (
	"errors"
	"fmt"
	"time"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox/internal/result"
	"github.com/semel-go/semel/internal/jitter"
	"github.com/semel-go/semel/internal/provider/request"
)

// This file decides about a provider's outage or rate limit.

// Relapses counts how often a message's call failed again, although its breaker had closed
// since the failure before. The dependency answered another call in between, so the message
// may be the cause. The engine keeps the count for the next delivery.
type Relapses struct {
	count       int
	lastFailure time.Time
}

// Exceeded reports whether the policy now blames the message. Its failed attempts then count even if the
// breaker opens later.
func (r Relapses) Exceeded() bool { return r.count > maxRelapses }

// countRelapse notes a failed call through b. It reports whether the failure uses an attempt even if b is
// open now, which holds for each relapse beyond maxRelapses. If the message fails again before b has closed,
// as in a trial, that is no relapse: the dependency may really be unavailable by then.
func (d *decider) countRelapse(b *breaker.Breaker) (usesAttempt bool) {
	r := &d.Relapses
	relapsed := !r.lastFailure.IsZero() && d.s.Breakers[b].ClosedAt.After(r.lastFailure)
	r.lastFailure = d.s.Now
	if relapsed {
		r.count++
	}
	return relapsed && r.Exceeded()
}

// waitForDependency decides about a message that the outage of b's dependency has stopped. A source's message
// waits in the backlog of b (see [decider.mayJoin]) or in memory. That wait has no bound while the breaker
// stays open.
// [Relapses] bounds the outages that the message causes itself.
func (d *decider) waitForDependency(b *breaker.Breaker, cause error) Action {
	d.outages++
	var asked time.Duration
	if refused, ok := errors.AsType[*breaker.OpenError](cause); ok {
		asked = refused.RetryIn
	}
	isLong := asked > d.c.QuickMaxDelay || d.outages > d.c.QuickAttempts
	switch open := d.s.Breakers[b].Open; {
	case d.s.Caller != Source && (open || d.outages > d.c.QuickAttempts):
		return Action{Kind: GiveBack, Breaker: b, Err: cause}
	case d.s.Draining:
		return Action{Kind: GiveBack, Err: result.ErrDraining}
	case open && d.mayJoin(b):
		return d.join(b, max(asked, d.s.Breakers[b].RetryIn, d.c.QuickDelay), 0, cause)
	case open:
		return Action{Kind: WaitFor, Breaker: b, Err: cause}
	}
	// The breaker's retry budget is spent, or it closed a moment ago.
	delay := max(d.backoff(d.c.QuickDelay, d.c.OutageMaxDelay, d.outages), min(asked, d.c.OutageMaxDelay))
	if isLong && d.mayJoin(b) {
		return d.join(b, delay, 0, cause)
	}
	return Action{Kind: RetryHere, After: delay, Err: cause}
}

// rateLimited waits as long as a provider asks. Only requests that the provider has refused count
// towards maxLimitWait, so a message that merely waits in a backlog uses no attempts. That wait is
// bounded too: if a host refuses every request, the HTTP transport opens its breaker.
func (d *decider) rateLimited(cause error) Action {
	d.limits++
	asked, _ := handler.RetryDelay(cause)
	delay := max(asked, jitter.Longest(d.c.QuickDelay, d.c.QuickMaxDelay, d.limits))
	if request.IsRateLimited(cause) { // otherwise the request was held back, and never sent
		// The count d.limits is lost while a message waits in a backlog, but its row keeps RefusedFor, the sum of
		// the earlier waits. Waiting at least that long keeps the delay doubling: 1, 1, 2, 4 and so on.
		delay = max(delay, min(d.s.RefusedFor, d.c.QuickMaxDelay))
		d.Stalls.limitWait += delay
		if d.Stalls.limitWait > maxLimitWait {
			return d.fail(fmt.Errorf("the rate limit asks for more than %s of waits: %w", maxLimitWait, cause))
		}
	}
	switch b := breaker.Of(cause); {
	case d.mayJoin(b) && request.IsRateLimited(cause): // the limit may concern only this message
		return d.join(b, 0, delay, cause)
	case d.mayJoin(b):
		return d.join(b, asked, 0, cause)
	case d.s.Caller == Source:
		// The provider has seen the idempotency key of a refused call. That key could expire behind a backlog,
		// so such a message is preferred.
		return Action{Kind: RetryInPlace, Breaker: b, After: delay, Err: cause, Prefer: d.Stalls.limitWait > 0}
	case d.s.KeepsPlace:
		return Action{Kind: RetryInPlace, After: delay, Err: cause}
	case delay > d.c.QuickMaxDelay, d.limits >= d.c.QuickAttempts: // a caller waits no longer than for quick attempts
		return d.storeWaiting(delay, cause)
	}
	return Action{Kind: RetryHere, After: delay, Err: cause}
}
