package inbox

import (
	"errors"
	"math"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/inbox/internal/policy"
	"github.com/semel-go/semel/inbox/internal/result"
)

// Case B2: the default retries ended after half a minute. The shortest of 10,000
// drawn schedules outlasts an hour, and the longest ends within a day.
func TestRetry_DrawnDefaultSchedules(t *testing.T) {
	t.Parallel()

	cfg := Config{}.withDefaults(4)
	s := cfg.forPolicy(true)
	shortest, longest := s.Window()
	require.Greater(t, shortest, time.Hour)
	require.Equal(t, 4*time.Hour+8*time.Minute+33*time.Second, longest, "the docs quote it")
	slowestAttempt := 2 * (cfg.HandlerTimeout + cfg.WatchdogGrace) // Prepare and handler
	require.Less(t, longest+time.Duration(s.Retry.Attempts)*slowestAttempt, 24*time.Hour)

	random := rand.New(rand.NewPCG(1, 2))
	ceilings := storedPauses(&s, 1) // 600,000 decisions would take seconds
	for _, share := range []float64{0, 0.25, random.Float64()} {
		for i, pause := range storedPauses(&s, share) {
			require.Equal(t, time.Duration(share*float64(ceilings[i])), pause, "a pause is a random share of its ceiling")
		}
	}
	for range 10_000 {
		var sum time.Duration
		for _, ceiling := range ceilings {
			sum += time.Duration(random.Float64() * float64(ceiling))
		}
		require.GreaterOrEqual(t, sum, shortest)
		require.LessOrEqual(t, sum, longest)
	}
}

// storedPauses returns the pauses in the inbox of a message that always fails.
func storedPauses(c *policy.Config, random float64) (pauses []time.Duration) {
	failed, s := result.Result{Kind: result.HandlerFailed, Err: errors.New("no")}, policy.Situation{Random: random}
	var h policy.History
	for h.Plan.Work != result.DeadLetter {
		if _, h = policy.Decide(policy.History{Failures: h.Failures}, failed, s, c); h.Plan.Work == result.Store {
			pauses, s.Now = append(pauses, h.Plan.Delay), s.Now.Add(h.Plan.Delay)
		}
	}
	return pauses
}

func TestSchedule_WindowEndsAtMaxAge(t *testing.T) {
	t.Parallel()

	shortest, longest := Config{Retry: Retry{Attempts: math.MaxInt}}.withDefaults(4).forPolicy(false).Window()

	require.Equal(t, 24*time.Hour, shortest)
	require.Equal(t, 24*time.Hour+30*time.Second, longest)
}
