package health

import (
	"slices"
	"time"

	"github.com/semel-go/semel/internal/operator/history"
)

// failures decides whether a consumer's failing messages need a person, or whether retries may still fix
// them. The package comment has the rules, under "Failing consumers", and [Failures] explains the counts.
func (j *judge) failures(c *Consumer) {
	f := c.Failures
	repeats := j.hasLasted(f.RepeatedSince, failingAfter)

	// A message with only one failed attempt is left out, because usually its handler has just asked for a delay.
	failed := f.Messages.N - f.Once
	isWidespread := j.hasLasted(f.Since, failingAfter) && f.Attempts >= failingAttempts &&
		failed*failingShare >= failed+c.handledSince(f.Since)
	streak, stop := j.failingStreak(c), j.standstillOf(c)
	if c.Repaired && f.Messages.N == 0 {
		streak = time.Time{}
	}
	switch {
	case stop != nil && stop.SeenAt.Sub(stop.BeganAt) >= failingAfter:
		j.add(NeedsPerson, standstill(c, stop))
	case f.Panics >= panicsAtLeast:
		j.add(NeedsPerson, panicking(c))
	case !streak.IsZero() && (f.Since.IsZero() || f.Since.Sub(streak) >= time.Minute):
		// The stored messages give no start, or a later one than the streak. So the streak dates the concern.
		found := failing(c, streak)
		found.MayBeOlder = j.hasLasted(streak, lookBack)
		j.add(NeedsPerson, found)
	case !streak.IsZero(), (repeats || isWidespread) && !c.hasRecovered():
		j.add(NeedsPerson, failing(c, f.Since))
	case j.hasLasted(f.PostponedSince, failingAfter) && !j.hadOutageWithin(c, failingAfter):
		// A postponed message has an error, but has used no attempt. It waits for a dependency, or for a
		// process that knows its type. Here no outage explains that wait.
		j.add(NeedsPerson, failing(c, f.PostponedSince))
	case stop != nil:
		j.add(Recovering, standstill(c, stop))
	case j.allFail(c):
		j.add(Recovering, failingAll(c))
	case f.Messages.N > 0 && !c.WaitsAsAWhole(): // otherwise they may only wait for a dependency
		j.add(Recovering, retrying(c))
	}
}

// allFail reports whether a consumer has had many failed attempts for [allFailAfter], and no success in the
// latest minutes. Requested delays, outages and dead letters explain such attempts, and do not count.
func (s *State) allFail(c *Consumer) bool {
	f := c.Failures
	isExplained := c.Outage() != nil || c.Halt() != "" || f.Messages.N == f.Once && (f.Once > 0 || c.Dead > 0)
	var first, last time.Time
	var attempts int64
	for _, m := range slices.Backward(c.Minutes) {
		if m.Handled > 0 || m.At.Before(c.resumedAt()) {
			break
		}
		if m.FailedAttempts > 0 {
			first, last, attempts = m.At, latest(last, m.At), attempts+m.FailedAttempts
		}
	}
	since := earliest(f.Since, first.Add(time.Minute)) // the failures may have begun at that minute's end
	return !isExplained && attempts >= streakAttempts && !s.hasLasted(last, currentFor) && s.hasLasted(since, allFailAfter)
}

// hasRecovered reports whether the failures lasted less than failingAfter, and messages were handled in a
// later minute. After such a short fault, its last messages may still wait minutes for their retry.
func (c *Consumer) hasRecovered() bool {
	f := c.Failures
	return !f.Last.IsZero() && f.Last.Sub(f.Since) < failingAfter && c.handledSince(f.Last.Add(time.Minute)) > 0
}

// hadOutageWithin reports whether an outage is open or has ended within d, which would explain postponed
// messages (see [Failures]). An outage whose messages wait in an [AccountBacklog] does not count, because it
// postpones no message.
func (j *judge) hadOutageWithin(c *Consumer, d time.Duration) bool {
	return slices.ContainsFunc(c.Outages, func(p history.Pause) bool { return !j.hasLasted(p.EndedAt, d) && c.AccountBacklogs.Of(&p) == nil })
}

// handledSince counts the messages that were handled since the start of the minute that contains t.
func (c *Consumer) handledSince(t time.Time) (n int64) {
	for _, m := range c.Minutes {
		if !m.At.Before(t.Truncate(time.Minute)) {
			n += m.Handled
		}
	}
	return n
}

// failingStreak returns the start of the current streak of failing minutes, or zero.
// Idle minutes do not end a streak.
func (s *State) failingStreak(c *Consumer) time.Time {
	var first, last time.Time
	var minutes, attempts int64
	for _, m := range slices.Backward(c.Minutes) {
		if m.FailedAttempts == 0 && m.Handled == 0 {
			continue
		}
		if m.FailedAttempts <= streakRatio*m.Handled {
			break
		}
		first, last = m.At, latest(last, m.At)
		minutes, attempts = minutes+1, attempts+m.FailedAttempts
	}
	// If an outage or a pause has ended since the last failing minute, it explains those failures.
	isCurrent := !s.hasLasted(last, currentFor) && last.After(c.resumedAt())
	isLong := s.hasLasted(first, failingAfter+time.Minute) // the failures may have begun at that minute's end
	if minutes < streakMinutes || attempts < streakAttempts || !isCurrent || !isLong {
		return time.Time{}
	}
	return first
}
