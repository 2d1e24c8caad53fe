package calendar

import (
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

const oneDay = 24 * time.Hour

// nightly returns the first time after t that is so long after a midnight in UTC.
func nightly(at time.Duration, t time.Time) time.Time {
	return t.Add(-at).Truncate(oneDay).Add(oneDay + at)
}

func infallible(schedule func(time.Time) time.Time) Schedule {
	return func(after time.Time) (time.Time, error) { return schedule(after).UTC(), nil }
}

// runsOf plays the ticks of a clock under synctest, with repairs between them, and returns the times of its runs.
func runsOf(t *testing.T, days int, schedule func(time.Time) time.Time) (runs []time.Time) {
	t.Helper()
	from := time.Now().UTC()
	end := from.AddDate(0, 0, days)
	c, err := New(infallible(schedule), from)
	require.NoError(t, err)
	due, err := c.next(from)
	require.NoError(t, err)
	for due.Before(end) {
		for range 3 {
			c.DetectVarying(from)
			_, next, err := c.LastAndNext(from, time.Now())
			require.NoError(t, err)
			if c.Replaces(next, due) {
				due = next
			}
			time.Sleep(time.Until(due) * 9 / 10)
		}
		time.Sleep(time.Until(due))
		c.DetectVarying(from)
		to, next, err := c.PeriodEnd(from, due, time.Now())
		require.NoError(t, err)
		if to.After(from) {
			runs = append(runs, to)
		}
		from, due = to, next
	}
	return runs
}

// A schedule drew a random minute. After each run it drew a later one of the same hour, and ran four times a night.
func TestCalendar_OneRunInEachWindow(t *testing.T) {
	t.Parallel()

	const two, days = 2 * time.Hour, 30
	tests := []struct {
		name     string
		schedule func(time.Time) time.Time
		perDay   int
	}{
		{"RandomMinute", func(t time.Time) time.Time { return nightly(two+rand.N[time.Duration](60)*time.Minute, t) }, 1},
		{"RandomInstant", func(t time.Time) time.Time { return nightly(two+rand.N(time.Hour), t) }, 1},
		{"Later", func(t time.Time) time.Time { return nightly(two, t).Add(rand.N(time.Hour)) }, 1},
		{"Earlier", func(t time.Time) time.Time { return nightly(two, t).Add(-rand.N(time.Hour)) }, 1},
		{"EarlierOrLater", func(t time.Time) time.Time { return nightly(two, t).Add(rand.N(time.Hour) - time.Hour/2) }, 1},
		{"TwoCloseTimes", func(t time.Time) time.Time {
			if t.UTC().Hour() == 2 {
				return nightly(3*time.Hour, t).Add(rand.N(time.Hour / 4))
			}
			return nightly(two, t).Add(rand.N(time.Hour / 4))
		}, 2},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			synctest.Test(t, func(t *testing.T) {
				runs := runsOf(t, days, tt.schedule)

				require.Len(t, runs, days*tt.perDay)
				for i, run := range runs {
					require.Equal(t, i/tt.perDay+1, run.YearDay())
				}
			})
		})
	}
}

// A schedule reads its hour from a setting, which changes while the process runs. The former hour gets no run.
func TestCalendar_ChangedSettingIsNoJitter(t *testing.T) {
	t.Parallel()

	for _, after := range []time.Duration{time.Hour, oneDay + time.Hour} {
		synctest.Test(t, func(t *testing.T) {
			change := time.Now().Add(after)

			runs := runsOf(t, 3, func(t time.Time) time.Time {
				if time.Now().After(change) {
					return nightly(4*time.Hour, t)
				}
				return nightly(2*time.Hour, t)
			})

			require.Len(t, runs, 3)
		})
	}
}
