package policy

import (
	"slices"
	"time"

	"github.com/semel-go/semel/internal/tables/stored"
)

// tally counts the failed attempts of a message under one [retryRule]. See [decider.charge].
type tally struct {
	retry    Retry
	attempts int

	// began is the time from the message's first failure to the first of this rule.
	began time.Duration
}

// tallies has one entry for each rule that a message has met.
type tallies []tally

// add counts an attempt that failed at age, the time since the message's first failure.
func (ts tallies) add(r Retry, age time.Duration) tallies {
	if i := ts.index(r); i >= 0 {
		ts[i].attempts++
		return ts
	}
	if len(ts) == 0 {
		// The message may have failed before in a process without RetryOf, which keeps no tallies. Those
		// failures may belong to this rule too, so the rule's time counts from the message's first failure.
		age = 0
	}

	// To make room, the two oldest entries are merged. The merged entry has no Delay, so it matches no rule.
	if len(ts) >= stored.MaxTallies {
		ts[1] = tally{retry: ts[:2].largest(Retry{}), attempts: ts[0].attempts + ts[1].attempts}
		ts = ts[1:]
	}
	return append(ts, tally{retry: r, attempts: 1, began: age})
}

// remove takes back one attempt of a rule.
func (ts tallies) remove(r Retry) tallies {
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

// String returns the stored form, which is empty without tallies.
func (ts tallies) String() string {
	rows := make([]stored.Tally, len(ts))
	for i, t := range ts {
		rows[i] = stored.Tally{
			Attempts: t.attempts, Began: t.began,
			MaxAttempts: t.retry.Attempts, Delay: t.retry.Delay, MaxDelay: t.retry.MaxDelay, MaxAge: t.retry.MaxAge,
		}
	}
	return stored.FormatTallies(rows)
}

// parseTallies returns nil for any text that String did not write.
func parseTallies(text string) (ts tallies) {
	for _, t := range stored.ParseTallies(text) {
		retry := Retry{Attempts: t.MaxAttempts, Delay: t.Delay, MaxDelay: t.MaxDelay, MaxAge: t.MaxAge}
		ts = append(ts, tally{retry: retry, attempts: t.Attempts, began: t.Began})
	}
	return ts
}
