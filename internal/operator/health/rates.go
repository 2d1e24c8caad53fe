package health

import (
	"slices"
	"time"

	"github.com/semel-go/semel/internal/operator/history"
)

// Current returns the highest counts of the current and the previous minute. At is the
// minute with the most duplicates.
func (s *State) Current(c *Consumer) history.Figure {
	var peak history.Figure
	for _, m := range c.Minutes {
		if s.hasLasted(m.At, currentFor) {
			continue
		}
		peak.Handled = max(peak.Handled, m.Handled)
		peak.FailedAttempts = max(peak.FailedAttempts, m.FailedAttempts)
		if m.Duplicates >= peak.Duplicates {
			peak.Duplicates, peak.At = m.Duplicates, m.At
		}
	}
	return peak
}

// Handled counts the messages that a consumer handles in a minute. It is unknown for a consumer
// that has never reported, which may run with its activity switched off.
func (s *State) Handled(c *Consumer) Count {
	hasReported := c.OnDemand || !c.RanUntil.IsZero() && !c.IsRetired() || len(c.Minutes) > 0
	return Count{N: s.Current(c).Handled, Unknown: !hasReported}
}

// duplicates reports a storm of duplicates. It never needs a person, because duplicates have no effect.
func (j *judge) duplicates(c *Consumer) {
	now := j.Current(c)
	n := now.Duplicates
	if n < stormPerMinute || n*stormShare < n+now.Handled {
		return
	}
	// The storm includes the adjacent earlier minutes that reach the threshold, and a fifth of the current rate.
	since := now.At
	for _, m := range slices.Backward(c.Minutes) {
		if m.At.Equal(since.Add(-time.Minute)) && m.Duplicates >= max(stormPerMinute, n/stormShare) {
			since = m.At
		}
	}
	if j.hasLasted(since, lookBack) { // the storm began before the minutes that were read
		since = time.Time{}
	}
	j.add(Recovering, storm(c, n, since))
}
