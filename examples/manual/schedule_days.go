package manual

import (
	"time"

	"github.com/semel-go/semel"
)

// Sundays is a schedule for each Sunday at 02:30.
func Sundays(zone *time.Location) func(time.Time) time.Time {
	return onDays(zone, func(day time.Time) bool { return day.Weekday() == time.Sunday })
}

// MonthEnds is a schedule for the last day of each month at 02:30.
func MonthEnds(zone *time.Location) func(time.Time) time.Time {
	return onDays(zone, func(day time.Time) bool { return day.AddDate(0, 0, 1).Day() == 1 })
}

// onDays skips the days that do not match. Some day must match.
func onDays(zone *time.Location, matches func(day time.Time) bool) func(time.Time) time.Time {
	daily := semel.Daily(2, 30, zone)
	return func(after time.Time) time.Time {
		next := daily(after)
		for !matches(next.In(zone)) {
			next = daily(next)
		}
		return next
	}
}
