package stored

import (
	"fmt"
	"strings"
	"time"
)

// Tally counts the failed attempts of a message under one retry rule.
type Tally struct {
	Attempts int
	Began    time.Duration // from the message's first failure to the first under this rule

	// These describe the rule.
	MaxAttempts             int
	Delay, MaxDelay, MaxAge time.Duration
}

// MaxTallies bounds the history if RetryOf computes a new rule for every error.
const MaxTallies = 16

// The tallies of a stored message are the last element of inbox_messages.errors.
// That needs no column, and a replay resets them together with the errors.
const (
	talliesPrefix = "semel attempts by schedule: " // also in states/messages_leased.sql
	tallyFormat   = "%d of %d (ns: delay %d to %d, max age %d, began %d)"
)

// FormatTallies returns the stored form, which is empty without tallies.
func FormatTallies(tallies []Tally) string {
	if len(tallies) == 0 {
		return ""
	}
	parts := make([]string, len(tallies))
	for i, t := range tallies {
		parts[i] = fmt.Sprintf(tallyFormat, t.Attempts, t.MaxAttempts, t.Delay, t.MaxDelay, t.MaxAge, t.Began)
	}
	return talliesPrefix + strings.Join(parts, "; ")
}

// ParseTallies returns nil for any text that [FormatTallies] did not write.
func ParseTallies(text string) (tallies []Tally) {
	text, ok := strings.CutPrefix(text, talliesPrefix)
	if !ok {
		return nil
	}
	for part := range strings.SplitSeq(text, "; ") {
		var t Tally
		_, err := fmt.Sscanf(part, tallyFormat, &t.Attempts, &t.MaxAttempts, &t.Delay, &t.MaxDelay, &t.MaxAge, &t.Began)
		plausible := t.Attempts >= 1 && t.Attempts <= 1<<30
		if err != nil || !plausible || len(tallies) == MaxTallies {
			return nil
		}
		tallies = append(tallies, t)
	}
	return tallies
}

// IsTallies reports whether an element of a row's errors holds its tallies.
func IsTallies(text string) bool { return ParseTallies(text) != nil }
