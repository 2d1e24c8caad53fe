// Package calendar derives the times of a cron job from the user's schedule. It does no I/O.
//
// The clock is the timer that is due at the next scheduled time, and a tick is its handling. A tick starts a
// run of the user's handler, for the period since the previous run.
//
// A deploy may change the schedule while the clock is set. So a tick starts no run for a stored time
// that the current schedule does not return.
//
// But a schedule with jitter, or one that reads the present time, never returns the same time again.
// Such a schedule varies: it gives different answers for one argument. The calendar then trusts the
// stored time.
package calendar

import (
	"fmt"
	"sync/atomic"
	"time"
)

const (
	// maxMissed bounds the search through the scheduled times that have passed without a run. If there are
	// more, the period ends at the present.
	maxMissed = 100_000

	// repeatedAsks is how often the schedule is called with one argument, to see whether it varies. It is
	// high enough to find jitter that has only two values.
	repeatedAsks = 16
)

// Schedule returns the first scheduled time after its argument, in UTC, or zero at its end.
type Schedule func(after time.Time) (time.Time, error)

// Calendar asks one schedule. It is safe for concurrent use.
type Calendar struct {
	ask Schedule

	varies atomic.Bool

	// firstArgument is the time of the calendar's creation, and firstAnswer the schedule's latest answer for
	// it. [Calendar.followsThePresent] asks again, because some answers change only when their time has passed.
	firstArgument time.Time
	firstAnswer   atomic.Pointer[time.Time]
}

// New refuses a schedule that fails. Unless the schedule varies, its first two answers must also be
// later than their arguments, or zero.
func New(schedule Schedule, now time.Time) (*Calendar, error) {
	c := &Calendar{ask: schedule, firstArgument: now}
	first, err := c.ask(now)
	if err != nil {
		return nil, err
	}
	c.firstAnswer.Store(&first)
	if first.IsZero() || c.DetectVarying(first) {
		return c, nil
	}
	for _, t := range []time.Time{now, first} {
		if _, err := c.next(t); err != nil {
			return nil, err
		}
	}
	return c, nil
}

// First returns the first scheduled time after the calendar's creation.
func (c *Calendar) First() time.Time { return *c.firstAnswer.Load() }

// DetectVarying asks about t and the first argument, and reports whether the schedule has ever varied.
func (c *Calendar) DetectVarying(t time.Time) bool {
	answer, err := c.ask(t)
	if err == nil && (c.contradicts(t, answer) || c.followsThePresent()) {
		c.varies.Store(true)
	}
	return c.varies.Load()
}

// followsThePresent detects a schedule that reads the present time. It asks about firstArgument again, and
// stores the answer for its next call. It reports true if the former answer has passed, and the new answer
// lies in the future. For example, a schedule returns the next full hour after time.Now. For the same
// argument, it answers 10:00 at 9:30, and 11:00 at 10:01.
//
// Any other change of the answer comes from new settings, such as a further holiday. It does not count as
// varying, because the former time must then get no run.
func (c *Calendar) followsThePresent() bool {
	before := time.Now()
	answer, err := c.ask(c.firstArgument)
	if err != nil {
		return false
	}
	former := *c.firstAnswer.Swap(&answer)
	hasPassed := !former.IsZero() && !former.After(time.Now())
	return hasPassed && answer.After(former) && answer.After(before)
}

// contradicts asks about t several times, and reports whether any result differs from answer.
func (c *Calendar) contradicts(t, answer time.Time) bool {
	for range repeatedAsks {
		if again, err := c.ask(t); err == nil && !again.Equal(answer) {
			return true
		}
	}
	return false
}

// next returns the first scheduled time after t, or zero if the schedule has ended.
func (c *Calendar) next(t time.Time) (time.Time, error) {
	ask := c.ask
	if c.varies.Load() {
		ask = c.draw
	}
	next, err := ask(t)
	if err == nil && !next.IsZero() && !next.After(t) {
		err = fmt.Errorf("it returns no time after %s: check its arguments, such as hour, minute and zone, and that it does not use time.Now", t.Format(time.RFC3339))
	}
	return next, err
}

// LastAndNext returns the latest scheduled time after from and up to now. If there is none, last is from.
// The result next is the scheduled time after last, or zero if the schedule has ended.
func (c *Calendar) LastAndNext(from, now time.Time) (last, next time.Time, err error) {
	last = from
	steps := maxMissed
	if c.varies.Load() {
		steps /= samples // each step then takes many samples of the schedule
	}
	for range steps {
		next, err = c.next(last)
		if err != nil || next.IsZero() || next.After(now) {
			return last, next, err
		}
		last = next
	}
	next, err = c.next(now)
	return now, next, err
}

// PeriodEnd decides a tick of a clock that was set to due. It returns the end of the period that
// began at from, and the clock's next time. If the tick starts no run, that end is from.
func (c *Calendar) PeriodEnd(from, due, now time.Time) (to, next time.Time, err error) {
	switch {
	case now.Before(due) && now.After(from): // an operator has run the clock early, so the period ends now
		return c.LastAndNext(now, now)
	case c.varies.Load() && due.After(from) && !due.After(now): // the stored time counts as a scheduled one
		return c.LastAndNext(due, now)
	}
	to, next, err = c.LastAndNext(from, now)
	if to.Before(due) { // another schedule has set due, so this tick starts no run
		to = from
	}
	return to, next, err
}

// NextRun predicts the time of the next run, for the log. That is due, unless the tick at that time will
// start no run. It is then the time to which that tick will set the clock.
func (c *Calendar) NextRun(from, due, now time.Time) time.Time {
	if c.varies.Load() {
		return due
	}
	tick := due
	if now.After(due) {
		tick = now
	}
	to, next, err := c.PeriodEnd(from, due, tick)
	if err != nil || to.After(from) { // the tick itself reports an error
		return due
	}
	return next
}

// Replaces reports whether the clock must move from its stored time to next. A repair asks this
// whenever it compares the clock with the schedule, and moves the clock only to an earlier time.
//
// For a varying schedule, the time after next must also precede the stored time. Otherwise each comparison
// would keep the earlier of two random times, until no jitter is left.
func (c *Calendar) Replaces(next, stored time.Time) bool {
	if !next.Before(stored) {
		return false
	}
	if !c.varies.Load() {
		return true
	}
	second, err := c.draw(next)
	return err == nil && second.Before(stored)
}
