package policy

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/inbox/internal/result"
	"github.com/semel-go/semel/internal/jitter"
)

// Config.RetryOf can give each error its own limits and delays: a rule. One message may fail with
// several errors, so its attempts are counted for each rule separately. Such a count is a [tally].

// Retry has the fields of inbox.Retry.
type Retry struct {
	Attempts                int
	Delay, MaxDelay, MaxAge time.Duration
}

// retryRule is the retry configuration that applies to one error.
type retryRule struct {
	Retry
	quick int // quick is Config.QuickAttempts: so many attempts run before the long delays begin.

	// defaultAttempts keeps a short Retry-After from replacing the backoff, because the default attempts
	// must last an hour.
	defaultAttempts bool
}

// retryRuleOf fills the zero fields of own, a result of RetryOf, from the consumer's configuration.
//
// A consumer with few attempts has a short MaxDelay by default. If the rule has at least the default
// number of attempts, it gets the default delays too, so that more attempts never give up sooner.
func (c Config) retryRuleOf(own Retry) retryRule {
	rule := retryRule{c.Retry, c.QuickAttempts, c.DefaultAttempts}
	rule.Attempts = cmp.Or(own.Attempts, rule.Attempts)
	rule.Delay = cmp.Or(own.Delay, rule.Delay)
	rule.MaxDelay = max(cmp.Or(own.MaxDelay, rule.MaxDelay), rule.Delay)
	rule.MaxAge = cmp.Or(own.MaxAge, rule.MaxAge)
	rule.defaultAttempts = rule.defaultAttempts && own.Attempts == 0

	// Default is zero if the user has set the consumer's MaxDelay. A MaxDelay that the user has chosen, for the
	// rule or for the consumer, is not raised to the default.
	hasMaxDelay := own.MaxDelay != 0 || c.Default == Retry{}
	if !hasMaxDelay && rule.Attempts >= c.Default.Attempts {
		rule.MaxDelay, rule.defaultAttempts = max(rule.MaxDelay, min(c.Default.MaxDelay, rule.MaxAge)), true
	}
	return rule
}

// charge returns the rule for err and counts the latest failed attempt against it.
// Without RetryOf there is one rule, which needs no tally.
func (d *decider) charge(err error) (rule retryRule, counted tallies) {
	rule = d.c.retryRuleOf(Retry{})
	if d.c.RetryOf != nil {
		rule = d.c.retryRuleOf(d.c.RetryOf(err))
		counted = parseTallies(d.Failures.Tallies).add(rule.Retry, d.s.Now.Sub(d.Failures.First))
	}
	d.Failures.Tallies = counted.String()

	// If the error came through a breaker that opens later, the dependency was at fault, and the message gets
	// this attempt back. FailedCalls remembers the attempt for that. But if the message has too often failed
	// again after its breaker had closed (Relapses), the message is blamed, and its attempts stay counted.
	if b := breaker.Of(err); b != nil && !d.Relapses.Exceeded() {
		d.FailedCalls = append(slices.Clip(d.FailedCalls), FailedCall{b, d.s.Now, rule.Retry})
	}
	return rule, counted
}

// allowance is the state of one rule after a failed attempt.
type allowance struct {
	used         int // used counts the failed attempts of this rule.
	attemptsLeft int
	ageLeft      time.Duration
}

// allowance returns the attempts and the time that the message has left under this rule. Failures under
// other rules do not count against it, but the totals must stay within the largest limits of all rules
// that the message has met. An attempt without a tally counts for every rule.
func (rule retryRule) allowance(f result.Failures, counted tallies, now time.Time) allowance {
	age := now.Sub(f.First)
	used, ownAge := f.Attempts, age
	for _, t := range counted {
		if t.retry == rule.Retry {
			ownAge -= t.began
		} else {
			used -= t.attempts
		}
	}
	used = max(used, 1)
	all := counted.largest(rule.Retry)
	return allowance{
		used:         used,
		attemptsLeft: min(max(rule.Attempts, 0)-used, max(all.Attempts, 0)-f.Attempts),
		ageLeft:      min(rule.MaxAge-ownAge, all.MaxAge-age),
	}
}

func (a allowance) exhausted() bool { return a.attemptsLeft <= 0 || a.ageLeft <= 0 }

// ceiling is the longest delay in the inbox after so many failed attempts.
func (rule retryRule) ceiling(failed int) time.Duration {
	return jitter.Longest(rule.Delay, rule.MaxDelay, failed-rule.quick+1)
}

// Window bounds the sum of the delays of a message that always fails. The delays are random, so shortest
// lies six standard deviations below the mean: fewer than one message in ten million waits less. Both
// bounds exclude the handler's run time and Retry-After.
func (c Config) Window() (shortest, longest time.Duration) {
	rule := c.retryRuleOf(Retry{})
	var sum, squares float64
	for failed := rule.quick; failed < rule.Attempts; {
		ceiling, n := rule.ceiling(failed), 1
		if ceiling == rule.MaxDelay {
			n = rule.Attempts - failed
		}
		sum += float64(n) * float64(ceiling)
		squares += float64(n) * float64(ceiling) * float64(ceiling)
		failed += n
	}

	// Each delay is uniform between 0 and its ceiling c, so it has the mean c/2 and the variance c*c/12.
	low := max(sum/2-6*math.Sqrt(squares/12), 0)
	high := sum + float64(rule.quick-1)*float64(c.QuickMaxDelay)
	return time.Duration(min(low, float64(rule.MaxAge))), time.Duration(min(high, float64(rule.MaxAge+max(rule.MaxDelay, c.QuickMaxDelay))))
}
