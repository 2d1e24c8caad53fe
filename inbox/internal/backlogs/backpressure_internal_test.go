package backlogs

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

const tick = 100 * time.Millisecond

// lasts returns for how long a condition holds, but at most a minute.
func lasts(holds func(ticks int) bool) time.Duration {
	began := time.Now()
	for n := 0; holds(n) && time.Since(began) < time.Minute; n++ {
		time.Sleep(tick)
	}
	return time.Since(began)
}

func TestBackpressure_EndsAWaitThatStopsTheSource(t *testing.T) {
	t.Parallel()

	own, other := partition{Number: 1}, partition{Number: 2}
	tests := []struct {
		name        string
		from        partition
		held        func(ticks int) int
		maxInFlight int
		want        time.Duration
	}{
		{name: "Filling", from: own, held: func(n int) int { return n + 1 }, maxInFlight: 10_000, want: time.Minute},
		{name: "Emptying", from: own, held: func(n int) int { return 1000 - n }, maxInFlight: 10_000, want: time.Minute},
		{name: "OneForEachAcknowledgement", from: own, held: func(int) int { return 200 }, maxInFlight: 10_000, want: 2 * time.Second},
		{name: "OnlyOtherPartitions", from: other, held: func(n int) int { return n + 1 }, maxInFlight: 10_000, want: 2 * time.Second},
		{name: "HalfOfMaxInFlight", from: own, held: func(n int) int { return n + 1 }, maxInFlight: 190, want: 10 * time.Second},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			synctest.Test(t, func(t *testing.T) {
				w := NewBackpressure(tt.maxInFlight)

				waited := lasts(func(n int) bool {
					w.arrive(tt.from, tt.held(n))
					return w.mayWait(own, true)
				})

				require.Equal(t, tt.want, waited)
				require.True(t, w.mayWait(other, true))
			})
		})
	}
}

// A stopped source stores its deliveries for long if healthy keys gain by it. If none is known,
// that time must grow, or the source would never get through a bulk import to find them.
func TestBackpressure_Relief(t *testing.T) {
	t.Parallel()

	synctest.Test(t, func(t *testing.T) {
		for hasHealthy, seconds := range map[bool][]int{true: {20, 20}, false: {1, 2, 4, 8, 16, 20, 20}} {
			w := NewBackpressure(100)
			for _, want := range seconds {
				require.Equal(t, 2*time.Second, lasts(func(int) bool { return w.mayWait(partition{}, hasHealthy) }))
				require.Equal(t, time.Duration(want)*time.Second, lasts(func(int) bool { return !w.mayWait(partition{}, hasHealthy) }))
			}
		}
	})
}
