package semel_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
)

const (
	scheduleStarted = "schedule started"
	droppedWarning  = "the changed schedule drops a run"
)

func loggedTime(key string, at time.Time) string {
	return key + "=" + at.UTC().Format("2006-01-02T15:04:05")
}

func (b *testBundle) awaitLog(t *testing.T, parts ...string) {
	t.Helper()
	testkit.Await(t, parts[0], func() bool { return b.log.Has(parts...) })
}

func TestSchedule_StartLogsTheNextRun(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name         string
		schedule     func(time.Time) time.Time
		stored, want time.Duration
	}{
		{name: "Unchanged", schedule: rarely, stored: time.Hour, want: time.Hour},
		{name: "Shortened", schedule: rarely, stored: 24 * time.Hour, want: time.Hour},
		{name: "JitterIsNotDrawnAgain", schedule: hourlyWithJitter, stored: 61 * time.Minute, want: 61 * time.Minute},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b, last := scheduled(t, tt.schedule), time.Now().Truncate(time.Second)
			b.setClock(t, last, last.Add(tt.stored))

			b.start(t)

			b.awaitLog(t, scheduleStarted, payments, b.db.Schema, loggedTime("next_run", last.Add(tt.want)))
			require.False(t, b.log.Has(droppedWarning))
		})
	}
}

// Monthly billing moved from the 25th to the 5th, with a deploy on the 10th. That month had no run, and no log line said so.
func TestSchedule_WarnsOfADroppedRun(t *testing.T) {
	t.Parallel()

	for name, today := range map[string]int{"AtTheDeploy": 10, "AtTheDroppedTime": 25} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			now := time.Now().UTC().Add(-time.Minute)
			day := func(n int) time.Time { return now.AddDate(0, 0, n-today) }
			b := scheduled(t, func(after time.Time) time.Time {
				n := 5
				for !day(n).After(after) {
					n += 30
				}
				return day(n)
			})
			b.setClock(t, day(25-30), day(25))

			b.start(t)

			nextRun := loggedTime("next_run", day(5+30))
			b.awaitLog(t, droppedWarning, "WARN", "run-now", b.db.Schema, loggedTime("dropped", day(25)), nextRun)
			b.awaitLog(t, scheduleStarted, nextRun)
			b.awaitRows(t, 1, `timers WHERE due_at > now()`)
			require.Zero(t, b.count(t, `processed WHERE message LIKE 'payments@%'`))

			_, err := inbox.NewStore(b.db.Schema).RunNow(t.Context(), b.db.Pool, payments, clockName)
			require.NoError(t, err)
			b.awaitRows(t, 1, `runs`)
		})
	}
}

// During a rolling deploy, an old replica stores its own time after the new one has started.
func TestSchedule_WarnsOfARunDroppedLater(t *testing.T) {
	t.Parallel()

	b, due := scheduled(t, rarely), time.Now()
	b.start(t)
	b.awaitLog(t, scheduleStarted)
	b.awaitRows(t, 1, `timers`)

	b.setClock(t, due.Add(-time.Minute), due)

	b.awaitLog(t, droppedWarning, loggedTime("dropped", due))
}

// An interval counts from the early run. Its former time must not stay stored, to be reported as dropped.
func TestSchedule_RunNowDropsNothing(t *testing.T) {
	t.Parallel()

	b, last := scheduled(t, rarely), time.Now().Add(-30*time.Minute)
	b.setClock(t, last, rarely(last))
	_, err := inbox.NewStore(b.db.Schema).RunNow(t.Context(), b.db.Pool, payments, clockName)
	require.NoError(t, err)

	b.start(t)

	b.awaitRows(t, 1, `runs`)
	require.Equal(t, 1, b.count(t, `timers WHERE due_at > now() + interval '45 min'`))
}
