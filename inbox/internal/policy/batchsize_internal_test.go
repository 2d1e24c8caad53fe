package policy

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// round is some transactions of n messages in a row, in each of several workers.
type round struct {
	times, workers, n, started int
	handlers, rest             time.Duration
	undone                     bool
}

func after(b BatchSize, rounds ...round) BatchSize {
	now := time.Unix(1, 0)
	for _, r := range rounds {
		for range r.times {
			t := Transaction{Messages: r.n, Began: now, Ended: now.Add(r.handlers + r.rest + 1), Handlers: r.handlers, Started: r.started, Undone: r.undone}
			for range max(r.workers, 1) {
				b = b.After(t)
			}
			now = t.Ended
		}
	}
	return b
}

func TestBatchSize(t *testing.T) {
	t.Parallel()

	const ms = time.Millisecond
	tests := []struct {
		name       string
		from, want int
		rounds     []round
	}{
		{"StaysAtMax", 100, 100, []round{{times: 100, n: 100}}},
		{"ConcurrentFailuresHalveOnce", 100, 50, []round{{times: 1, workers: 16, n: 3, undone: true}}},
		{"RepeatsDoNotGrow", 100, 50, []round{{times: 1, n: 100, undone: true}, {times: 100, n: 1}}},
		{"SlowHandlersHalve", 100, 50, []round{{times: 2, n: 100, handlers: 300 * ms, rest: 5 * ms}}},
		{"BusyMachineKeepsItsSize", 100, 100, []round{{times: 50, n: 100, handlers: 400 * ms, rest: 50 * ms}}},
		{"BusyMachineStaysBelowTheLimit", 100, 50, []round{{times: 2, n: 100, handlers: 600 * ms, rest: 200 * ms}}},
		{"BusyMachineLeavesSizeOne", 1, 2, []round{{times: 10, n: 1, handlers: 150 * ms, rest: 300 * ms}}},
		{"PausesAreIgnored", 100, 100, []round{
			{times: 1, workers: 16, n: 100, handlers: 900 * ms}, {times: 1, n: 100}, {times: 1, workers: 16, n: 100, handlers: 900 * ms},
		}},
		{"TimeoutDropsToWhatFits", 100, 3, []round{{times: 1, workers: 16, n: 100, started: 12, handlers: time.Second, undone: true}}},
		{"SmallBatchProvesNothing", 100, 3, []round{{times: 1, n: 2}, {times: 1, n: 100, started: 12, handlers: time.Second, undone: true}}},
		{"OneHangingHandlerOnlyHalves", 100, 50, []round{{times: 1, n: 100}, {times: 1, n: 100, started: 1, handlers: time.Second, undone: true}}},
		{"SecondTimeoutDropsToWhatFits", 100, 3, []round{{times: 1, n: 100}, {times: 2, n: 50, started: 12, handlers: time.Second, undone: true}}},
		{"GrowsSlowly", 5, 6, []round{{times: 19, n: 5}}},
		{"RecoversFromAnyFall", 2, 100, []round{{times: 400, n: 2}}},
		{"SlowHandlersStayAlone", 1, 1, []round{{times: 1000, n: 1, handlers: 200 * ms, rest: 2 * ms}}},
		{"FailedPairWaitsLonger", 2, 1, []round{{times: 1, n: 2, undone: true}, {times: 19, n: 1}}},
		{"FailedPairIsTriedAgain", 2, 2, []round{{times: 1, n: 2, undone: true}, {times: 20, n: 1}}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			require.Equal(t, tt.want, after(BatchSize{Size: tt.from, Max: 100}, tt.rounds...).Size)
		})
	}
}

func TestBatchSize_LockTimeout(t *testing.T) {
	t.Parallel()

	const ms = time.Millisecond
	timeout := func(rounds ...round) time.Duration {
		return after(BatchSize{Size: 10, Max: 10}, rounds...).LockTimeout().Round(ms)
	}

	require.Equal(t, 10*ms, timeout())
	require.Equal(t, 40*ms, timeout(round{times: 5, n: 10, rest: 40 * ms}))
	require.Equal(t, 250*ms, timeout(round{times: 5, n: 10, rest: 900 * ms}))
	require.Equal(t, 20*ms, timeout(round{times: 5, n: 10, rest: 40 * ms}, round{times: 1, n: 10, rest: time.Second, undone: true}))
}

// Whatever share of the messages undoes its batch, batches must not cost more than they save.
// In this model a commit costs as much as two handlers, and an undone batch wastes all its work.
func TestBatchSize_Pays(t *testing.T) {
	t.Parallel()

	for share, gain := range map[float64]float64{0: 2.9, 0.001: 2.4, 0.01: 1.7, 0.05: 1, 0.2: 0.99, 1: 0.99} {
		const messages, commit = 200_000, 2
		b, random, now := BatchSize{Size: 100, Max: 100}, rand.New(rand.NewPCG(1, 2)), time.Unix(1, 0)
		cost := 0
		for done := 0; done < messages; now = now.Add(time.Second) {
			n, undone := b.Size, false
			for range n {
				undone = undone || n > 1 && random.Float64() < share
			}
			done, cost = done+n, cost+n+commit
			if undone {
				cost += n * (1 + commit)
			}
			b = b.After(Transaction{Messages: n, Began: now, Ended: now, Undone: undone})
		}
		require.GreaterOrEqual(t, float64(messages*(1+commit))/float64(cost), gain, "with a share of %v", share)
	}
}
