package jitter_test

import (
	"math"
	"testing"
	"time"

	"github.com/cenkalti/backoff/v4"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/jitter"
)

func TestNew_DrawsAreFullJitter(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name          string
		base, ceiling time.Duration
	}{
		{name: "Quick", base: 50 * time.Millisecond, ceiling: time.Second},
		{name: "Stored", base: time.Second, ceiling: 30 * time.Second},
		{name: "CeilingIsNotAPowerOfBase", base: 3, ceiling: 100},
		{name: "BaseAboveCeiling", base: time.Minute, ceiling: time.Second},
		{name: "BaseIsCeiling", base: time.Second, ceiling: time.Second},
		{name: "Zero"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			const rounds, draws = 200, 20
			for range rounds {
				b := jitter.New(tt.base, tt.ceiling)
				most := min(tt.base, tt.ceiling)
				for n := range draws {
					d := b.NextBackOff()
					require.NotEqual(t, backoff.Stop, d, "draw %d", n)
					require.GreaterOrEqual(t, d, time.Duration(0), "draw %d", n)
					require.LessOrEqual(t, d, most, "draw %d", n)
					most = min(2*most, tt.ceiling)
				}
			}
		})
	}
}

// Full jitter has a mean of half the bound. The mean of 20,000 uniform draws is
// almost certainly within 2 % of that.
func TestNew_MeanIsHalf(t *testing.T) {
	t.Parallel()

	const draws = 20_000
	b := jitter.New(time.Second, time.Second)
	var sum time.Duration
	lowest, highest := time.Second, time.Duration(0)
	for range draws {
		d := b.NextBackOff()
		sum += d
		lowest, highest = min(lowest, d), max(highest, d)
	}

	require.InEpsilon(t, 500*time.Millisecond, sum/draws, 0.05)
	require.Less(t, lowest, 10*time.Millisecond)
	require.Greater(t, highest, 990*time.Millisecond)
}

// By default the backoff library stops after 15 minutes, which would silently
// end reconnection to a broker.
func TestNew_NeverStops(t *testing.T) {
	t.Parallel()

	b := jitter.New(time.Second, time.Minute)
	b.Clock = clock{time.Now().Add(24 * time.Hour)}

	require.NotEqual(t, backoff.Stop, b.NextBackOff())
}

func TestNew_ResetStartsAnew(t *testing.T) {
	t.Parallel()

	b := jitter.New(time.Millisecond, time.Hour)
	for range 30 {
		b.NextBackOff()
	}
	b.Reset()

	require.LessOrEqual(t, b.NextBackOff(), time.Millisecond)
}

// The attempt count comes from a table that an operator can edit. An invalid
// count must yield a delay, not a panic.
func TestDraw_AnyNumber(t *testing.T) {
	t.Parallel()

	tests := []struct {
		n    int
		most time.Duration
	}{
		{n: math.MinInt, most: time.Second},
		{n: math.MinInt32, most: time.Second},
		{n: -1, most: time.Second},
		{n: 0, most: time.Second},
		{n: 1, most: time.Second},
		{n: 3, most: 4 * time.Second},
		{n: math.MaxInt32, most: time.Minute},
		{n: math.MaxInt, most: time.Minute},
	}
	for _, tt := range tests {
		for range 200 {
			d := jitter.Draw(time.Second, time.Minute, tt.n)
			require.GreaterOrEqual(t, d, time.Duration(0), "draw %d", tt.n)
			require.LessOrEqual(t, d, tt.most, "draw %d", tt.n)
		}
	}
}

// The delay doubles at each step: also next to the ceiling, where the product would overflow, and for any n.
func TestLongest_Doubles(t *testing.T) {
	t.Parallel()

	stepByStep := func(base, ceiling time.Duration, n int) time.Duration {
		if base <= 0 {
			return ceiling
		}
		delay := min(base, ceiling)
		for ; n > 1 && delay < ceiling; n-- {
			delay += min(delay, ceiling-delay)
		}
		return delay
	}
	steps := []int{math.MinInt, -1, 1000, math.MaxInt32, math.MaxInt}
	for n := range 70 {
		steps = append(steps, n)
	}
	tests := []struct {
		name          string
		base, ceiling time.Duration
	}{
		{name: "QuickAttempts", base: 50 * time.Millisecond, ceiling: time.Second},
		{name: "StoredRetries", base: time.Second, ceiling: 12 * time.Hour},
		{name: "Breaker", base: 2 * time.Second, ceiling: 15 * time.Second},
		{name: "CeilingIsAStep", base: time.Second, ceiling: 8 * time.Second},
		{name: "CeilingJustAboveAStep", base: time.Second, ceiling: 8*time.Second + 1},
		{name: "CeilingJustBelowAStep", base: time.Second, ceiling: 8*time.Second - 1},
		{name: "OddNanoseconds", base: 333_333_333, ceiling: 3650*24*time.Hour + 1},
		{name: "BaseIsCeiling", base: time.Second, ceiling: time.Second},
		{name: "BaseAboveCeiling", base: time.Minute, ceiling: time.Second},
		{name: "WidestRange", base: 1, ceiling: math.MaxInt64},
		{name: "WouldOverflow", base: 3 * time.Hour, ceiling: math.MaxInt64},
		{name: "ZeroCeiling", base: time.Second},
		{name: "ZeroBase", ceiling: time.Second},
		{name: "NegativeBase", base: -time.Second, ceiling: time.Second},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			for _, n := range steps {
				require.Equal(t, stepByStep(tt.base, tt.ceiling, n), jitter.Longest(tt.base, tt.ceiling, n), "step %d", n)
			}
		})
	}
}

type clock struct{ now time.Time }

func (c clock) Now() time.Time { return c.now }
