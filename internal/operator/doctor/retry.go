package doctor

import (
	"fmt"
	"time"

	"github.com/semel-go/semel/internal/tables/dedupstore"
)

const retryCheck = "retries"

// Retries compares each consumer's retention with the duration of its retries.
func Retries(consumers []Consumer) []Finding {
	var findings []Finding
	for _, c := range consumers {
		age := c.Settings.RetryMaxAge
		if c.Retention == 0 || age == 0 {
			continue // Settings reports this consumer
		}
		f := Finding{
			Check: retryCheck, Consumer: c.Name, Level: OK,
			Found: fmt.Sprintf("%s; the consumer keeps ids for %s", retryTimes(c.Settings), Span(c.Retention)),
		}
		if c.Retention > 0 && (age < 0 || age >= c.Retention) { // a negative duration means forever
			f.Level = Problem
			f.Why = "duplicates can arrive during the whole retry period, so records must be kept at least that long"
			f.Do = "raise Config.Retention, or lower the maximum age of retries"
		}
		findings = append(findings, f)
	}
	return findings
}

// retryTimes describes how long retries last. It rounds the shortest time down and the longest up, so that
// both bounds stay true.
func retryTimes(s dedupstore.Settings) string {
	if s.RetryLongest <= 0 { // a single attempt, or a release that does not record the times
		return fmt.Sprintf("retries end with attempt %d or after %s, whichever comes first", s.RetryAttempts, Span(s.RetryMaxAge))
	}
	unit := time.Second
	if s.RetryShortest >= time.Hour {
		unit = time.Minute
	}
	text := "a failing message"
	if s.RetryShortest >= unit {
		text += fmt.Sprintf(" is retried for at least %s and", Span(s.RetryShortest.Truncate(unit)))
	}
	return fmt.Sprintf("%s is dead-lettered after at most %s of total backoff", text, Span((s.RetryLongest + unit - 1).Truncate(unit)))
}

// DeadLetters compares each consumer's retention of ids with that of its resolved and discarded dead
// letters. Open dead letters need no check, because their ids are never purged.
//
// Keeping dead letters forever counts as deliberate. A finite limit above Retention is probably an
// oversight.
func DeadLetters(consumers []Consumer) []Finding {
	var findings []Finding
	for _, c := range consumers {
		age := c.Settings.DeadLetterRetention
		if c.Retention == 0 || age == 0 {
			continue
		}
		f := Finding{
			Check: "dead letters", Consumer: c.Name, Level: OK,
			Found: fmt.Sprintf("resolved and discarded dead letters are kept for %s; the consumer keeps ids for %s", Span(age), Span(c.Retention)),
		}
		if c.Retention > 0 && age > c.Retention {
			f.Level = Warning
			f.Why = "a discarded message that is reopened after its record was purged is processed, even if a duplicate already was"
			f.Do = "lower the retention of dead letters to Config.Retention, or look for the effect before you reopen one"
		}
		findings = append(findings, f)
	}
	return findings
}
