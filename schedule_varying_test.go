package semel_test

import (
	"fmt"
	"math/rand/v2"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit/services"
)

const varyingWarning = "the schedule gives different answers"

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
