package testkit_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit"
)

// failure records the failure of a test instead of failing it.
type failure struct {
	testing.TB
	err error
}

func (f *failure) Fatal(args ...any) { f.err = args[0].(error) }

func TestAwait(t *testing.T) {
	t.Parallel()

	synctest.Test(t, func(t *testing.T) {
		f := &failure{TB: t}
		inTime := time.Now().Add(testkit.Timeout / 2)
		testkit.Await(f, "half time", func() bool { return time.Now().After(inTime) })
		require.NoError(t, f.err)
		require.True(t, time.Now().After(inTime))

		testkit.Await(f, "an empty queue", func() bool { return false })
		require.ErrorIs(t, f.err, context.DeadlineExceeded)
		require.ErrorContains(t, f.err, "an empty queue")
	})
}

func TestAwaitWithin(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name                    string
		deadline, after, blocks time.Duration
		wantErr                 string
	}{
		{name: "InTime", deadline: 2 * time.Second, after: time.Second},
		{name: "BeyondTimeout", deadline: 3 * testkit.Timeout, after: 2 * testkit.Timeout},
		{name: "Late", deadline: time.Second, after: 2 * time.Second, wantErr: "not reached: an empty queue"},
		{name: "ConditionBlocks", deadline: time.Second, blocks: 2 * time.Second, wantErr: "too late: an empty queue"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			synctest.Test(t, func(t *testing.T) {
				f, began := &failure{TB: t}, time.Now()

				testkit.AwaitWithin(f, "an empty queue", tt.deadline, func() bool {
					time.Sleep(tt.blocks)
					return time.Since(began) >= tt.after
				})

				if tt.wantErr == "" {
					require.NoError(t, f.err)
					require.Equal(t, tt.after, time.Since(began))
				} else {
					require.ErrorContains(t, f.err, tt.wantErr)
				}
			})
		})
	}
}

func TestAwaitEvery(t *testing.T) {
	t.Parallel()

	synctest.Test(t, func(t *testing.T) {
		calls, began := 0, time.Now()

		testkit.AwaitEvery(t, "the third call", time.Minute, time.Second, func() bool {
			calls++
			return calls == 3
		})

		require.Equal(t, 2*time.Second, time.Since(began))
	})
}

func TestAwaitCount(t *testing.T) {
	t.Parallel()

	const want, step = 10, testkit.Timeout / 2
	tests := []struct {
		name      string
		counts    []int // one for each step
		wantSteps int
		wantErr   string
	}{
		{name: "Reached", counts: []int{10}},
		{name: "RisesSlowly", counts: []int{6, 7, 8, 9, 10}, wantSteps: 4},
		{name: "FallsSlowly", counts: []int{14, 13, 12, 11, 10}, wantSteps: 4},
		{name: "Stops", counts: []int{1, 2, 3, 3, 3, 10}, wantSteps: 4, wantErr: "effects: the count is 3, want 10"},
		{name: "Flaps", counts: []int{1, 2, 1, 2, 1, 10}, wantSteps: 3, wantErr: "no progress"},
		{name: "Overshoots", counts: []int{9, 11, 12, 10}, wantSteps: 2, wantErr: "the count is 12"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			synctest.Test(t, func(t *testing.T) {
				f, began := &failure{TB: t}, time.Now()

				testkit.AwaitCount(f, "effects", want, func() int { return tt.counts[time.Since(began)/step] })

				require.Equal(t, tt.wantSteps, int(time.Since(began)/step))
				if tt.wantErr == "" {
					require.NoError(t, f.err)
				} else {
					require.ErrorContains(t, f.err, tt.wantErr)
				}
			})
		})
	}
}

func TestNever(t *testing.T) {
	t.Parallel()

	synctest.Test(t, func(t *testing.T) {
		f, began := &failure{TB: t}, time.Now()
		isLate := func() bool { return time.Since(began) > 3*time.Second }
		testkit.Never(f, "a copy", 2*time.Second, isLate)
		require.NoError(t, f.err)

		testkit.Never(f, "a copy", 2*time.Second, isLate)
		require.ErrorContains(t, f.err, "a copy")
	})
}
