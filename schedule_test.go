package semel_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/tables/inboxstore"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/memory"
)

const clockName = "semel.schedule"

func every(d time.Duration) func(time.Time) time.Time {
	return func(after time.Time) time.Time { return after.Truncate(d).Add(d) }
}

// rarely has no time within a test.
func rarely(after time.Time) time.Time { return after.Add(time.Hour) }

// scheduled returns a service whose handler records each call, whatever its payload.
func scheduled(t *testing.T, schedule func(time.Time) time.Time) *testBundle {
	t.Helper()
	b := setup(t)
	b.exec(t, `CREATE TABLE runs (first timestamptz, last timestamptz)`)
	b.cfg.Relays = nil
	b.cfg.Consumers[0].Schedule = schedule
	b.cfg.Consumers[0].Handler = func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		_, err := tx.Exec(ctx, `INSERT INTO runs VALUES (($1::json->>'From')::timestamptz, ($1::json->>'To')::timestamptz)`, msg.Payload)
		return err
	}
	return b
}

func (b *testBundle) exec(t *testing.T, sql string) {
	t.Helper()
	_, err := b.db.Pool.Exec(t.Context(), sql)
	require.NoError(t, err)
}

func (b *testBundle) awaitRows(t *testing.T, atLeast int, from string) {
	t.Helper()
	testkit.Await(t, from, func() bool { return b.count(t, from) >= atLeast })
}

// setClock stores the timer that an earlier process would have left. Its form must not change.
func (b *testBundle) setClock(t *testing.T, last, next time.Time) {
	t.Helper()
	payload := fmt.Appendf(nil, "[%q,%q]", last.UTC().Format(time.RFC3339Nano), next.UTC().Format(time.RFC3339Nano))
	require.NoError(t, pgx.BeginFunc(t.Context(), b.db.Pool, func(tx pgx.Tx) error {
		return inbox.NewTimers(b.db.Schema, payments).Set(t.Context(), tx, inbox.Timer{Name: clockName, Type: clockName, At: next, Payload: payload})
	}))
}

const gaps = `(SELECT first <> lag(last) OVER (ORDER BY first) AS differs FROM runs) AS pairs WHERE differs`

func TestDaily_OneTimeEachDay(t *testing.T) {
	t.Parallel()

	for _, name := range []string{"UTC", "Europe/Berlin", "America/New_York", "America/Santiago", "America/Havana", "Australia/Lord_Howe"} {
		zone, err := time.LoadLocation(name)
		require.NoError(t, err)
		for _, hour := range []int{0, 1, 2, 23} {
			next, at, moved := semel.Daily(hour, 15, zone), time.Date(2025, 1, 1, 0, 0, 0, 0, zone), 0
			for day := 1; day <= 365; day++ {
				at = next(at.UTC()).In(zone)
				require.Equal(t, day, at.YearDay(), "%s at %d:15", name, hour)
				require.True(t, at.Equal(next(at.Add(-time.Nanosecond))), at)
				if at.Hour() != hour || at.Minute() != 15 {
					start, _ := at.ZoneBounds()
					require.True(t, at.Equal(start), "%s is not the end of a gap", at)
					moved++
				}
			}
			require.LessOrEqual(t, moved, 1)
		}
	}
}

func TestNew_RefusesAnImpossibleSchedule(t *testing.T) {
	t.Parallel()

	tomorrow := time.Now().Add(24 * time.Hour)
	for name, c := range map[string]semel.Consumer{
		"Hour":     {Schedule: semel.Daily(24, 0, time.UTC)},
		"Minute":   {Schedule: semel.Daily(2, -1, time.UTC)},
		"Zone":     {Schedule: semel.Daily(2, 0, nil)},
		"Constant": {Schedule: func(time.Time) time.Time { return tomorrow }},
		"TooFar":   {Schedule: func(after time.Time) time.Time { return after.AddDate(200, 0, 0) }},
		"Panic":    {Schedule: func(time.Time) time.Time { panic("no calendar") }},
		"Source":   {Schedule: rarely, Source: memory.NewSource(memory.NewQueue("q"))},
		"Prepare":  {Schedule: rarely, Config: inbox.Config{Prepare: func(context.Context, *handler.Message) error { return nil }}},
	} {
		c.Name, c.Handler = "payouts", handler.Skip
		_, err := semel.New(unconnected(t), semel.Config{Consumers: []semel.Consumer{c}})
		require.ErrorContains(t, err, "Schedule", name)
	}
}

// A timer that set itself again died once. Its discard ended the nightly payouts.
func TestSchedule_OutlivesItsRuns(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := scheduled(t, every(100*time.Millisecond))
	record, store := b.cfg.Consumers[0].Handler, inboxstore.New(b.db.Schema)
	var calls atomic.Int32
	b.cfg.Consumers[0].Handler = func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		if calls.Add(1) <= 2 {
			return handler.Permanent(errors.New("no exchange rate"))
		}
		return record(ctx, tx, msg)
	}
	b.start(t)
	b.awaitRows(t, 2, `dead_letters`)

	require.NoError(t, store.Discard(t.Context(), b.db.Pool, 1, "ann"))
	require.NoError(t, store.Replay(t.Context(), b.db.Pool, 2, "ann"))

	b.awaitRows(t, 1, `dead_letters WHERE state = 'resolved'`)
	b.awaitRows(t, b.count(t, `runs`)+2, `runs`)
	require.Zero(t, b.count(t, gaps))
}

func TestSchedule_OneRunCoversMissedTimes(t *testing.T) {
	t.Parallel()

	for name, missed := range map[string]time.Duration{"Four": 4 * time.Hour, "BeyondTheBound": 200_000 * time.Hour} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			b, last := scheduled(t, rarely), time.Now().Add(-missed-time.Minute)
			b.setClock(t, last, rarely(last))

			b.start(t)

			b.awaitRows(t, 1, `runs`)
			require.Equal(t, 1, b.count(t, fmt.Sprintf(`runs WHERE last - first >= interval '%.0f hours' AND last <= now()`, missed.Hours())))
			require.Equal(t, 1, b.count(t, `timers WHERE due_at > now()`))
		})
	}
}

func TestSchedule_Changes(t *testing.T) {
	t.Parallel()

	for name, formerTime := range map[string]time.Duration{"Shortened": 24 * time.Hour, "Lengthened": -time.Second} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			b := scheduled(t, rarely)
			b.setClock(t, time.Now().Add(-time.Minute), time.Now().Add(formerTime))

			b.start(t)

			b.awaitRows(t, 1, `timers WHERE due_at - now() BETWEEN interval '50 min' AND interval '1 h'`)
			require.Zero(t, b.count(t, `processed WHERE message LIKE 'payments@%'`))
		})
	}
}

func TestSchedule_RunNow(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := scheduled(t, rarely)
	b.start(t)
	b.awaitRows(t, 1, `timers`)

	for n := range 2 {
		_, err := inboxstore.New(b.db.Schema).RunNow(t.Context(), b.db.Pool, payments, clockName)
		require.NoError(t, err)
		b.awaitRows(t, n+1, `runs WHERE last <= now()`)
	}

	require.Zero(t, b.count(t, gaps))
}

func TestSchedule_RemovedClockComesBackOnce(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := scheduled(t, rarely)
	store := inboxstore.New(b.db.Schema)
	b.setClock(t, time.Now().Add(-time.Minute), time.Now().Add(time.Hour))
	clocks, err := store.List(t.Context(), b.db.Pool, inboxstore.Filter{})
	require.NoError(t, err)
	_, err = store.Remove(t.Context(), b.db.Pool, clocks, "ann")
	require.NoError(t, err)

	b.start(t)
	b.awaitRows(t, 1, `timers`)
	require.NoError(t, store.Reopen(t.Context(), b.db.Pool, 1, "ann"))

	b.awaitRows(t, 1, `dead_letters WHERE state = 'resolved'`)
	require.Zero(t, b.count(t, `processed WHERE message LIKE 'payments@%'`), "its period would overlap the new series")
}

func TestSchedule_EndNeedsAPerson(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	end := time.Now()
	b := scheduled(t, func(after time.Time) (next time.Time) {
		if after.Before(end) {
			return end
		}
		return next
	})
	b.setClock(t, end.Add(-time.Hour), end)
	ended := b.start(t)

	b.awaitRows(t, 1, `dead WHERE state = 'open' AND errors::text LIKE '%no next run time%'`)
	b.awaitRows(t, 1, `runs`)
	require.NoError(t, ended.stop(t))

	b.cfg.Consumers[0].Schedule = every(100 * time.Millisecond)
	b.start(t)
	require.NoError(t, inboxstore.New(b.db.Schema).Replay(t.Context(), b.db.Pool, 1, "ann"))
	b.awaitRows(t, 2, `runs`)
	require.Zero(t, b.count(t, gaps))
}

func TestSchedule_ProcessWithoutItLeavesTheClock(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b, last := scheduled(t, nil), time.Now().Add(-90*time.Minute)
	b.cfg.Consumers[0].Config.Prepare = func(context.Context, *handler.Message) error {
		t.Error("Prepare got the clock")
		return nil
	}
	b.setClock(t, last, rarely(last))
	without := b.start(t)

	b.awaitRows(t, 1, `stored WHERE errors::text LIKE '%this process has no Schedule%'`)
	require.NoError(t, without.stop(t))
	require.Zero(t, b.count(t, `runs`))

	b.cfg.Consumers[0].Schedule, b.cfg.Consumers[0].Config.Prepare = rarely, nil
	b.start(t)
	b.awaitRows(t, 1, `runs WHERE last - first = interval '1 h'`)
}

const (
	scheduleStarted = "schedule started"
	droppedWarning  = "schedule change skips a run"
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

			_, err := inboxstore.New(b.db.Schema).RunNow(t.Context(), b.db.Pool, payments, clockName)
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
	_, err := inboxstore.New(b.db.Schema).RunNow(t.Context(), b.db.Pool, payments, clockName)
	require.NoError(t, err)

	b.start(t)

	b.awaitRows(t, 1, `runs`)
	require.Equal(t, 1, b.count(t, `timers WHERE due_at > now() + interval '45 min'`))
}

const varyingWarning = "schedule function is not deterministic"

func hourlyWithJitter(after time.Time) time.Time { return after.Add(time.Hour + rand.N(time.Minute)) }

func hourFromNow(time.Time) time.Time { return time.Now().Add(time.Hour) }

func runsUntil(to time.Time) string {
	return fmt.Sprintf(`processed WHERE message = 'payments@%s'`, to.UTC().Format(time.RFC3339Nano))
}

// A schedule with jitter never named its stored time again. That looked like a changed schedule, so the run was dropped.
func TestSchedule_VaryingRunsAtItsStoredTime(t *testing.T) {
	t.Parallel()

	for name, schedule := range map[string]func(time.Time) time.Time{"Jitter": hourlyWithJitter, "Now": hourFromNow} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			b, due := scheduled(t, schedule), time.Now().Add(-time.Second)
			b.setClock(t, due.Add(-61*time.Minute), due)

			b.start(t)

			b.awaitRows(t, 1, `timers WHERE due_at > now() + interval '30 min'`)
			require.Equal(t, 1, b.count(t, runsUntil(due)))
			require.Len(t, b.log.Lines("WARN", varyingWarning, b.db.Schema), 1)
		})
	}
}

func TestSchedule_VaryingOnTwoReplicas(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	const period = 200 * time.Millisecond
	for name, schedule := range map[string]func(time.Time) time.Time{
		"Jitter": func(after time.Time) time.Time { return every(period)(after).Add(rand.N(period / 2)) },
		"NeverInThePast": func(after time.Time) time.Time { // its answer changes only when that time has passed
			return every(period)(after.Add(max(time.Since(after), 0)))
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			b := scheduled(t, schedule)
			b.cfg.Consumers[0].Config.Ordering = inbox.ViaInbox // so that no run commits before an earlier one
			b.start(t)
			b.pool = b.db.NewPool(t, defaultConns)
			b.start(t)

			b.awaitRows(t, 5, `runs`)
			require.Zero(t, b.count(t, gaps))
			require.Contains(t, []int{1, 2}, len(b.log.Lines(varyingWarning)), "at most one for each replica")
		})
	}
}

func TestSchedule_VaryingCoversMissedTimes(t *testing.T) {
	t.Parallel()

	b, last := scheduled(t, hourlyWithJitter), time.Now().Add(-270*time.Minute)
	b.setClock(t, last, hourlyWithJitter(last))

	b.start(t)

	b.awaitRows(t, 1, `runs WHERE last - first >= interval '4 h'`)
}

func TestSchedule_VaryingReplacesALongerOne(t *testing.T) {
	t.Parallel()

	for _, schedule := range []func(time.Time) time.Time{hourlyWithJitter, hourFromNow} {
		b := scheduled(t, schedule)
		b.setClock(t, time.Now(), time.Now().Add(24*time.Hour))

		b.start(t)

		b.awaitRows(t, 1, `timers WHERE due_at < now() + interval '2 h'`)
	}
}

// If a second answer had less jitter than the first, the schedule seemed not to advance, and the service did not start.
func TestNew_AcceptsAVaryingSchedule(t *testing.T) {
	t.Parallel()

	var calls atomic.Int64
	tomorrow := time.Now().Add(24 * time.Hour)
	schedule := func(time.Time) time.Time { return tomorrow.Add(-time.Duration(calls.Add(1))) }

	_, err := semel.New(unconnected(t), semel.Config{Consumers: []semel.Consumer{{Name: payments, Handler: handler.Skip, Schedule: schedule}}})

	require.NoError(t, err)
}
