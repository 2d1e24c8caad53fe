package inboxmodel_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit/faultproxy"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/memory"
)

// Like TestCut, but for a source with several workers and concurrent
// messages. Connections break at random points, and the service restarts
// periodically.
func TestCut_Run(t *testing.T) {
	t.Parallel()
	services.Long(t)
	services.EachBatchSize(t, cutRun)
}

func cutRun(t *testing.T, maxBatch int) {
	t.Parallel()

	const total = 100
	types := []string{succeeds, succeeds, succeeds, failsOnce, failsPermanently}
	b := setupCuts(t)
	b.conns = 6
	b.open(t, "shipping", inbox.Config{MaxBatch: maxBatch, QuickAttempts: 100}) // so that cuts cannot exhaust a healthy message
	_, err := b.in.Process(t.Context(), message("evt"))                         // runs the start checks
	require.NoError(t, err)
	queue := memory.NewQueue("payments")
	id := func(i int) string { return fmt.Sprintf("evt_%d", i) }
	for i := range total {
		msg := message(id(i))
		msg.Type = types[i%len(types)]
		for range 1 + i%2 { // every second message is delivered twice
			require.NoError(t, queue.Publish(t.Context(), []*handler.Message{msg})[0])
		}
	}

	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	seed, cuts := uint64(time.Now().UnixNano()), 0
	var ended error
	var running sync.WaitGroup
	deploys := make(chan struct{})
	running.Go(func() { cuts = b.cutAtRandom(ctx, seed, deploys) })
	running.Go(func() {
		for ctx.Err() == nil && ended == nil {
			run, stop := context.WithCancel(ctx)
			running.Go(func() {
				defer stop()
				select {
				case <-deploys:
				case <-run.Done():
				}
			})
			ended = b.in.Run(run, memory.NewSource(queue))
			stop()
		}
	})
	waitCtx, cancelWait := context.WithTimeout(ctx, 2*time.Minute)
	defer cancelWait()
	settled := queue.Wait(waitCtx)
	cancel()
	running.Wait()
	b.proxy.Lift()
	require.NoError(t, settled, "seed %d", seed)
	require.NoError(t, ended, "seed %d", seed)

	require.Greater(t, cuts, 10, "too few cuts, seed %d", seed)
	for i := range total {
		want := rowCounts{effects: 1}
		if types[i%len(types)] == failsPermanently {
			want = rowCounts{letters: 1, copies: 1}
		}
		got := b.rowCounts(t, id(i))
		got.attempts = 0 // the total is checked below
		require.Equal(t, want, got, "%s, seed %d; dead because: %s", id(i), seed, b.whyDead(t, id(i)))
	}
	failing := total / len(types) * 2
	require.Equal(t, maxBatch > 1, b.in.Stats().Batches > 0)
	require.GreaterOrEqual(t, b.in.Stats().FailedAttempts+b.in.Stats().BatchesUndone, int64(failing))
	require.LessOrEqual(t, b.in.Stats().FailedAttempts, int64(failing+cuts), "a cut costs one attempt at most, seed %d", seed)
	b.requireNothingLeaked(t, fmt.Sprintf("seed %d", seed))
	t.Logf("CUT scenario=Run messages=%d cuts=%d lost=0 doubled=0", total, cuts)
}

// cutAtRandom cuts connections until ctx ends. After every tenth cut it
// requests a restart on deploys.
func (b *cutBundle) cutAtRandom(ctx context.Context, seed uint64, deploys chan<- struct{}) (cuts int) {
	random := rand.New(rand.NewPCG(seed, 0))
	ways := []cutPoint{
		{side: faultproxy.FromClient, moment: faultproxy.Before},
		{side: faultproxy.FromClient, moment: faultproxy.Amid},
		{side: faultproxy.FromClient, moment: faultproxy.After},
		{side: faultproxy.FromServer, moment: faultproxy.Before},
	}
	for {
		way := ways[random.IntN(len(ways))]
		way.at = 1 + random.IntN(150)
		select {
		case <-b.armCut(way).Sprung():
			cuts++
			if cuts%10 == 0 {
				select {
				case deploys <- struct{}{}:
				case <-ctx.Done():
				}
			}
		case <-ctx.Done():
			return cuts
		}
	}
}
