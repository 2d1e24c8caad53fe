package inbox

import (
	"fmt"
	"strings"
)

// The tallies of a stored message are the last element of inbox_messages.errors.
// That needs no column, and a replay resets them together with the errors.
const (
	talliesPrefix = "semel attempts by schedule: " // also in queries/take.sql
	tallyFormat   = "%d of %d (ns: delay %d to %d, max age %d, began %d)"
)

// appendTo returns errs with the tallies, if there are any, as the last element.
func (ts tallies) appendTo(errs []string) []string {
	if len(ts) == 0 {
		return errs
	}
	parts := make([]string, len(ts))
	for i, t := range ts {
		parts[i] = fmt.Sprintf(tallyFormat, t.attempts, t.retry.Attempts, t.retry.Delay, t.retry.MaxDelay, t.retry.MaxAge, t.began)
	}
	return append(errs[:len(errs):len(errs)], talliesPrefix+strings.Join(parts, "; "))
}

// parseTallies returns nil for any text that appendTo did not write.
func parseTallies(text string) tallies {
	text, ok := strings.CutPrefix(text, talliesPrefix)
	if !ok {
		return nil
	}
	var ts tallies
	for part := range strings.SplitSeq(text, "; ") {
		var t tally
		_, err := fmt.Sscanf(part, tallyFormat, &t.attempts, &t.retry.Attempts, &t.retry.Delay, &t.retry.MaxDelay, &t.retry.MaxAge, &t.began)
		if err != nil || t.attempts < 1 || t.attempts > maxAttempts || len(ts) == maxTallies {
			return nil
		}
		ts = append(ts, t)
	}
	return ts
}

// withoutTallies returns the error chain in a row's errors.
func withoutTallies(errs []string) []string {
	if last := len(errs) - 1; last >= 0 && parseTallies(errs[last]) != nil {
		return errs[:last]
	}
	return errs
}
