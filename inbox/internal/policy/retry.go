package policy

import (
	"cmp"
	"math"
	"slices"
	"time"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/inbox/internal/result"
)

// Retry has the fields of inbox.Retry.
type Retry struct {
	Attempts                int
	Delay, MaxDelay, MaxAge time.Duration
}

// schedule is the retry configuration that applies to one error.
type schedule struct {
	Retry
	quick int

	// The default attempts must last an hour, so a short Retry-After does not replace the backoff.
	defaultAttempts bool
}

// scheduleOf completes a result of RetryOf. Few attempts have short delays. With at least the default
// number they have the default delays, so that more attempts never give up sooner.
func (c Config) scheduleOf(own Retry) schedule {
	s := schedule{c.Retry, c.QuickAttempts, c.DefaultAttempts}
	s.Attempts = cmp.Or(own.Attempts, s.Attempts)
	s.Delay = cmp.Or(own.Delay, s.Delay)
	s.MaxDelay = max(cmp.Or(own.MaxDelay, s.MaxDelay), s.Delay)
	s.MaxAge = cmp.Or(own.MaxAge, s.MaxAge)
	s.defaultAttempts = s.defaultAttempts && own.Attempts == 0
	hasMaxDelay := own.MaxDelay != 0 || c.Default == Retry{}
	if !hasMaxDelay && s.Attempts >= c.Default.Attempts {
		s.MaxDelay, s.defaultAttempts = max(s.MaxDelay, min(c.Default.MaxDelay, s.MaxAge)), true
	}
	return s
}

// charge returns the schedule for err and counts the latest failed attempt against it.
// Without RetryOf there is one schedule, which needs no tally.
func (d *decider) charge(err error) (s schedule, counted tallies) {
	s = d.c.scheduleOf(Retry{})
	if d.c.RetryOf != nil {
		s = d.c.scheduleOf(d.c.RetryOf(err))
		counted = parseTallies(d.Failures.Tallies).add(s.Retry, d.s.Now.Sub(d.Failures.First))
	}
	d.Failures.Tallies = counted.String()
	if b := breaker.Of(err); b != nil && !d.Relapses.Exceeded() {
		d.FailedCalls = append(slices.Clip(d.FailedCalls), FailedCall{b, d.s.Now, s.Retry})
	}
	return s, counted
}

// allowance is the state of one schedule after a failed attempt.
type allowance struct {
	used         int // used counts the failed attempts of this schedule.
	attemptsLeft int
	ageLeft      time.Duration
}

// allowance judges an error by the attempts and the age of its own schedule. The
// largest limits in the history bound the totals. An attempt without a tally counts
// for every schedule.
func (s schedule) allowance(f result.Failures, counted tallies, now time.Time) allowance {
	age := now.Sub(f.First)
	used, ownAge := f.Attempts, age
	for _, t := range counted {
		if t.retry == s.Retry {
			ownAge -= t.began
		} else {
			used -= t.attempts
		}
	}
	used = max(used, 1)
	all := counted.largest(s.Retry)
	return allowance{
		used:         used,
		attemptsLeft: min(max(s.Attempts, 0)-used, max(all.Attempts, 0)-f.Attempts),
		ageLeft:      min(s.MaxAge-ownAge, all.MaxAge-age),
	}
}

func (a allowance) exhausted() bool { return a.attemptsLeft <= 0 || a.ageLeft <= 0 }

// ceiling is the longest delay in the inbox after so many failed attempts.
func (s schedule) ceiling(failed int) time.Duration {
	return doubled(s.Delay, s.MaxDelay, failed-s.quick)
}

// Window bounds the sum of the delays of a message that always fails. Shortest lies
// six standard deviations below the mean: fewer than one schedule in ten million is
// shorter. Both exclude the handler's run time and Retry-After.
func (c Config) Window() (shortest, longest time.Duration) {
	s := c.scheduleOf(Retry{})
	var sum, squares float64
	for failed := s.quick; failed < s.Attempts; {
		ceiling, n := s.ceiling(failed), 1
		if ceiling == s.MaxDelay {
			n = s.Attempts - failed
		}
		sum += float64(n) * float64(ceiling)
		squares += float64(n) * float64(ceiling) * float64(ceiling)
		failed += n
	}
	low := max(sum/2-6*math.Sqrt(squares/12), 0)
	high := sum + float64(s.quick-1)*float64(c.QuickMaxDelay)
	return time.Duration(min(low, float64(s.MaxAge))), time.Duration(min(high, float64(s.MaxAge+max(s.MaxDelay, c.QuickMaxDelay))))
}
