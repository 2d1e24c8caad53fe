package inbox

import (
	"math"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Case B2: the default retries ended after half a minute. The shortest of 10,000
// drawn schedules outlasts an hour, and the longest ends within a day.
func TestRetry_DrawnDefaultSchedules(t *testing.T) {
	t.Parallel()

	cfg := Config{}.withDefaults(4)
	s := cfg.schedule()
	shortest, longest := s.window()
	require.Greater(t, shortest, time.Hour)
	require.Equal(t, 4*time.Hour+8*time.Minute+33*time.Second, longest, "the docs quote it")
	slowestAttempt := 2 * (cfg.HandlerTimeout + cfg.WatchdogGrace) // Prepare and handler
	require.Less(t, longest+time.Duration(s.Attempts)*slowestAttempt, 24*time.Hour)

	random := rand.New(rand.NewPCG(1, 2))
	for range 10_000 {
		var now time.Time
		h := history{attempts: s.quick}
		for ; !s.allowance(h, now).exhausted(); h.attempts++ {
			now = now.Add(s.delay(s.allowance(h, now), retryHint{}, random.Float64()))
		}
		require.WithinRange(t, now, h.first.Add(shortest), h.first.Add(longest))
	}
}

func TestSchedule_WindowEndsAtMaxAge(t *testing.T) {
	t.Parallel()

	shortest, longest := Config{Retry: Retry{Attempts: math.MaxInt}}.withDefaults(4).schedule().window()

	require.Equal(t, 24*time.Hour, shortest)
	require.Equal(t, 24*time.Hour+30*time.Second, longest)
}

func TestTallies_Bounded(t *testing.T) {
	t.Parallel()

	var ts tallies
	for i := range 100 {
		ts = ts.add(Retry{Attempts: 1000 - i, Delay: time.Second, MaxAge: time.Hour}, time.Duration(i))
	}
	s := schedule{Retry: ts[len(ts)-1].retry}

	require.Len(t, ts, maxTallies)
	require.Equal(t, ts, parseTallies(ts.appendTo(nil)[0]))
	require.Equal(t, 1000, ts.largest(Retry{}).Attempts)
	require.Equal(t, 1, s.allowance(history{attempts: 100, tallies: ts}, time.Time{}).used)
	require.Equal(t, ts[:len(ts)-1], ts.remove(s.Retry))
}

func FuzzParseTallies(f *testing.F) {
	f.Add(tallies{{attempts: 1}, {attempts: 2}}.appendTo(nil)[0])
	f.Add(tallies{{attempts: -1}}.appendTo(nil)[0])
	f.Add(talliesPrefix + "1 of")
	f.Fuzz(func(t *testing.T, text string) {
		if ts := parseTallies(text); ts != nil {
			require.Positive(t, ts[0].attempts)
			require.Equal(t, ts, parseTallies(ts.appendTo(nil)[0]))
		}
	})
}
