package semel

import (
	"errors"
	"time"
)

// Period is the JSON payload of a run of [Consumer.Schedule]. Both times are in UTC.
//
// To is the scheduled time, and From is the To of the previous run. The first period begins when
// a process with the schedule first starts. To test a handler, pass it a Period as an ordinary message.
//
// A row can commit after the run of its period, and an operator can discard a run. So select
// the unfinished rows before To, and not those between From and To.
type Period struct{ From, To time.Time }

// Validate returns an error unless From is before To. It lets [handler.Validated] and [handler.Prepared] take a Period.
func (p Period) Validate() error {
	if !p.From.Before(p.To) {
		return errors.New("the period is empty: From must be before To")
	}
	return nil
}

// Daily returns a [Consumer.Schedule] that runs once a day, at the given time in zone. If a clock
// change skips that time, the schedule uses the end of the gap. If the time occurs twice, the
// schedule uses only one of the two occurrences.
//
// [New] rejects the schedule unless hour is from 0 to 23, minute is from 0 to 59, and zone is not
// nil. The schedule is safe for concurrent use.
//
// Get zone from [time.LoadLocation]. A small container image may have no zone files, so import
// time/tzdata in your program. At startup, each process logs "schedule started" with the time of
// the next run.
//
// # Cron libraries
//
// The Next method of a cron library can replace Daily. Its argument is in UTC, so name your zone in
// the expression. With robfig/cron, a job on Sundays at 02:30 in Berlin has no run when the clocks
// go forward, and two when they go back. Use such a library only in UTC, or for hours that your
// zone never skips or repeats.
//
// # Jitter and time.Now
//
// A schedule should depend only on its argument. Semel stores the next time, and asks the function
// again when that time comes, to see whether a deploy has changed the schedule. If the function
// gives different answers for one argument, Semel cannot detect such a change. The run then starts
// at the stored time, even if an earlier schedule has set that time, and each process logs one
// warning.
//
// A function that returns Daily(2, rand.N(60), zone)(after) still runs once between 02:00 and
// 03:00. Semel calls it a few hundred times to find that hour.
//
// To spread the runs of many tenants, derive a fixed minute from each tenant's name. Avoid these
// forms:
//
//   - An offset that each process chooses at random at startup. The processes then have different
//     schedules, and drop each other's runs.
//   - Jitter that spans more than a third of the period. Semel may then mistake two periods for
//     one, or one for two.
//   - cron.Next(time.Now()). It returns the same time for every argument, so [New] rejects it.
func Daily(hour, minute int, zone *time.Location) func(after time.Time) time.Time {
	if hour < 0 || hour > 23 || minute < 0 || minute > 59 || zone == nil {
		return func(after time.Time) time.Time { return after } // New refuses a schedule that does not advance
	}
	return func(after time.Time) time.Time {
		year, month, today := after.In(zone).Date()
		for day := today - 1; ; day++ { // a gap can move yesterday's time into today
			if at := onWallClock(time.Date(year, month, day, hour, minute, 0, 0, time.UTC), zone); at.After(after) {
				return at
			}
		}
	}
}

// onWallClock returns the moment at which the clocks of zone show the date and time of wall, which is given
// in UTC. If the clocks skip that time, as when summer time begins, it returns the moment of the jump.
func onWallClock(wall time.Time, zone *time.Location) time.Time {
	at := time.Date(wall.Year(), wall.Month(), wall.Day(), wall.Hour(), wall.Minute(), 0, 0, zone)
	_, offset := at.Zone()
	start, end := at.ZoneBounds()

	// For a skipped time, time.Date may return a moment before or after the jump, and the clocks then show
	// another time than wall. The jump is the end or the start of the period in which that offset holds.
	switch shown := at.Add(time.Duration(offset) * time.Second); {
	case shown.Before(wall):
		return end
	case shown.After(wall):
		return start
	}
	return at
}
