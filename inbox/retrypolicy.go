package inbox

import (
	"math"
	"slices"
	"time"
)

// The functions in this file are pure: they use no clock, random source or I/O.

// schedule is the retry configuration that applies to one error.
type schedule struct {
	Retry
	quick         int           // Config.QuickAttempts
	quickMaxDelay time.Duration // Config.QuickMaxDelay

	// defaultAttempts means that the user did not set Attempts. The default must last
	// an hour, so a short Retry-After does not replace the backoff.
	defaultAttempts bool
}

// history describes the failed attempts of a message, including the latest.
type history struct {
	attempts int
	first    time.Time
	tallies  tallies
}

// tally counts the failed attempts of one schedule.
type tally struct {
	retry    Retry
	attempts int
	began    time.Duration // from the message's first failure to this schedule's first
}

// tallies has one entry for each schedule that a message has met.
type tallies []tally

// maxTallies bounds the history if RetryOf computes a new schedule for every error.
const maxTallies = 16

// add counts an attempt that failed at age, the time since the message's first failure.
func (ts tallies) add(r Retry, age time.Duration) tallies {
	ts = slices.Clone(ts)
	if i := ts.index(r); i >= 0 {
		ts[i].attempts++
		return ts
	}
	if len(ts) == 0 {
		age = 0 // earlier attempts without a tally may be of this schedule
	}
	if len(ts) >= maxTallies { // the merged entry has no Delay, so it matches no schedule
		ts[1] = tally{retry: ts[:2].largest(Retry{}), attempts: ts[0].attempts + ts[1].attempts}
		ts = ts[1:]
	}
	return append(ts, tally{retry: r, attempts: 1, began: age})
}

// remove takes back one attempt of a schedule.
func (ts tallies) remove(r Retry) tallies {
	ts = slices.Clone(ts)
	if i := ts.index(r); i >= 0 {
		ts[i].attempts--
	}
	return slices.DeleteFunc(ts, func(t tally) bool { return t.attempts == 0 })
}

func (ts tallies) index(r Retry) int {
	return slices.IndexFunc(ts, func(t tally) bool { return t.retry == r })
}

// largest raises Attempts and MaxAge of r to the largest values in ts.
func (ts tallies) largest(r Retry) Retry {
	for _, t := range ts {
		r.Attempts, r.MaxAge = max(r.Attempts, t.retry.Attempts), max(r.MaxAge, t.retry.MaxAge)
	}
	return r
}

// allowance is the state of one schedule after a failed attempt.
type allowance struct {
	used         int // failed attempts of this schedule
	attemptsLeft int
	ageLeft      time.Duration
}

// allowance judges an error by the attempts and the age of its own schedule. The
// largest limits in the history bound the totals. An attempt without a tally counts
// for every schedule.
func (s schedule) allowance(h history, now time.Time) allowance {
	age := now.Sub(h.first)
	used, ownAge := h.attempts, age
	for _, t := range h.tallies {
		if t.retry == s.Retry {
			ownAge -= t.began
		} else {
			used -= t.attempts
		}
	}
	used = max(used, 1)
	all := h.tallies.largest(s.Retry)
	return allowance{
		used:         used,
		attemptsLeft: min(max(s.Attempts, 0)-used, max(all.Attempts, 0)-h.attempts),
		ageLeft:      min(s.MaxAge-ownAge, all.MaxAge-age),
	}
}

func (a allowance) exhausted() bool { return a.attemptsLeft <= 0 || a.ageLeft <= 0 }

// retryHint is the part of an error that affects the next delay.
type retryHint struct {
	asked          bool // the error is marked with handler.RetryAfter
	delay          time.Duration
	mayOpenBreaker bool
}

// inPlace reports whether the next attempt is a quick one.
func (s schedule) inPlace(h history, hint retryHint) bool {
	return h.attempts < s.quick && (hint.delay <= s.quickMaxDelay || hint.mayOpenBreaker)
}

// delay returns the pause before an attempt from the inbox. Random is in [0, 1).
func (s schedule) delay(a allowance, hint retryHint, random float64) time.Duration {
	if hint.asked && !s.defaultAttempts {
		return hint.delay
	}
	return max(hint.delay, time.Duration(random*float64(s.ceiling(a.used))))
}

// ceiling is the longest pause in the inbox after so many failed attempts.
func (s schedule) ceiling(failed int) time.Duration {
	if shift := max(failed-s.quick, 0); s.Delay > 0 && s.Delay <= s.MaxDelay>>shift {
		return s.Delay << shift
	}
	return s.MaxDelay
}

// window bounds the sum of the pauses of a message that always fails. Shortest lies
// six standard deviations below the mean: fewer than one schedule in ten million is
// shorter. Both exclude the handler's run time and Retry-After.
func (s schedule) window() (shortest, longest time.Duration) {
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
	high := sum + float64(s.quick-1)*float64(s.quickMaxDelay)
	return time.Duration(min(low, float64(s.MaxAge))), time.Duration(min(high, float64(s.MaxAge+max(s.MaxDelay, s.quickMaxDelay))))
}
