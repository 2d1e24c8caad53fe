package policy

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// tally counts the failed attempts of a message under one [retryRule]. See retry.go.
type tally struct {
	retry    Retry
	attempts int

	// began is the time from the message's first failure to the first of this rule.
	began time.Duration
}

// tallies has one entry for each rule that a message has met.
type tallies []tally

// maxTallies bounds the history if RetryOf computes a new rule for every error.
const maxTallies = 16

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
	if len(ts) >= maxTallies {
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

// The tallies of a stored message are the last element of inbox_messages.errors.
// That needs no column, and a replay resets them together with the errors.
const (
	talliesPrefix = "semel attempts by schedule: " // also in stored/queries/take.sql
	tallyFormat   = "%d of %d (ns: delay %d to %d, max age %d, began %d)"
)

// String returns the stored form, which is empty without tallies.
func (ts tallies) String() string {
	if len(ts) == 0 {
		return ""
	}
	parts := make([]string, len(ts))
	for i, t := range ts {
		parts[i] = fmt.Sprintf(tallyFormat, t.attempts, t.retry.Attempts, t.retry.Delay, t.retry.MaxDelay, t.retry.MaxAge, t.began)
	}
	return talliesPrefix + strings.Join(parts, "; ")
}

// parseTallies returns nil for any text that String did not write.
func parseTallies(text string) tallies {
	text, ok := strings.CutPrefix(text, talliesPrefix)
	if !ok {
		return nil
	}
	var ts tallies
	for part := range strings.SplitSeq(text, "; ") {
		var t tally
		_, err := fmt.Sscanf(part, tallyFormat, &t.attempts, &t.retry.Attempts, &t.retry.Delay, &t.retry.MaxDelay, &t.retry.MaxAge, &t.began)
		plausible := t.attempts >= 1 && t.attempts <= 1<<30
		if err != nil || !plausible || len(ts) == maxTallies {
			return nil
		}
		ts = append(ts, t)
	}
	return ts
}

// IsTallies reports whether an element of a row's errors holds its tallies.
func IsTallies(text string) bool { return parseTallies(text) != nil }
