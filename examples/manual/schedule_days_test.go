package manual

import (
	"testing"
	"time"
	_ "time/tzdata"

	"github.com/stretchr/testify/require"
)

// A weekly job at 02:30 had no run when the clocks went forward, and two when they went back.
// In Berlin, they also changed on the last day of October 2021 and of March 2024.
func TestOnDays_OneRunWhenTheClocksChange(t *testing.T) {
	t.Parallel()

	for _, name := range []string{"UTC", "Europe/Berlin", "America/New_York", "America/Santiago", "Australia/Lord_Howe"} {
		zone, err := time.LoadLocation(name)
		require.NoError(t, err)
		start := time.Date(2021, 1, 1, 0, 0, 0, 0, zone)
		requireDay := func(at time.Time, month, day int) {
			want := time.Date(2021, time.Month(month), day, 0, 0, 0, 0, time.UTC)
			require.Equal(t, want.Format(time.DateOnly), at.In(zone).Format(time.DateOnly), name)
			require.Contains(t, []string{"02:30", "03:00"}, at.In(zone).Format("15:04"), name)
		}

		at := start
		for week := range 4 * 52 {
			at = Sundays(zone)(at.UTC())
			requireDay(at, 1, 3+7*week)
		}
		at = start
		for month := range 4 * 12 {
			at = MonthEnds(zone)(at.UTC())
			requireDay(at, month+2, 0)
		}
	}
}
