package policy

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestBatchSize(t *testing.T) {
	t.Parallel()

	type step struct {
		times, n int
		took     time.Duration
		undone   bool
	}
	tests := []struct {
		name       string
		from, want int
		steps      []step
	}{
		{"StaysAtMax", 10, 10, []step{{times: 100, n: 10}}},
		{"ConcurrentFailuresHalveOnce", 10, 5, []step{{times: 3, n: 10, undone: true}}},
		{"SlowBatchHalves", 10, 5, []step{{times: 1, n: 10, took: time.Second}}},
		{"GrowsSlowly", 5, 6, []step{{times: 39, n: 5}}},
		{"SlowHandlersStayAlone", 1, 1, []step{{times: 1000, n: 1, took: 200 * time.Millisecond}}},
		{"FailedPairWaitsLonger", 2, 1, []step{{times: 1, n: 2, undone: true}, {times: 199, n: 1}}},
		{"FailedPairIsTriedAgain", 2, 2, []step{{times: 1, n: 2, undone: true}, {times: 200, n: 1}}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := BatchSize{Size: tt.from, Max: 10}
			for _, s := range tt.steps {
				for range s.times {
					b = b.After(s.n, s.took, s.undone)
				}
			}

			require.Equal(t, tt.want, b.Size)
		})
	}
}
