package inbox_test

import (
	"context"
	"runtime"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
)

// The handlers of a batch share a goroutine. If the second one exits it, or returns after
// the engine has abandoned it, the third one must run only in its own transaction.
func TestBatch_HandlerDoesNotReturn(t *testing.T) {
	t.Parallel()

	tests := map[string]struct {
		fail      func(release <-chan struct{})
		wantStuck []string
	}{
		"Exits":   {fail: func(<-chan struct{}) { runtime.Goexit() }},
		"IsStuck": {fail: func(release <-chan struct{}) { <-release }, wantStuck: []string{"m1"}},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			b, release := setup(t), make(chan struct{})
			var mu sync.Mutex
			var calls, stuck []string
			record := func(list *[]string, id string) (first bool) {
				mu.Lock()
				defer mu.Unlock()
				first, *list = !slices.Contains(*list, id), append(*list, id)
				return first
			}
			in := b.inbox(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
				if record(&calls, msg.ID) && msg.ID == "m1" {
					tt.fail(release)
					return nil
				}
				return effect(ctx, tx, msg)
			}, inbox.Config{MaxBatch: 10, WatchdogGrace: 200 * time.Millisecond, Observer: inbox.ObserverFunc(func(_ context.Context, e inbox.Event) {
				if e.Kind == inbox.Stuck {
					record(&stuck, e.Message.ID)
				}
			})})

			processAll(t, in, distinctKeys(3)...)
			close(release)

			require.Eventually(t, func() bool { return in.Stats().Stuck == 0 }, deadline, tick)
			require.ElementsMatch(t, []string{"m0", "m0", "m1", "m1", "m2"}, calls)
			require.Equal(t, tt.wantStuck, stuck)
			require.Equal(t, 3, b.count(t, `SELECT count(*) FROM effects`))
		})
	}
}

// An observer exits the batch's goroutine before any handler has run, as t.Fatal does.
func TestBatch_ObserverExits(t *testing.T) {
	t.Parallel()

	b := setup(t)
	var first sync.Once
	in := b.inbox(t, effect, inbox.Config{MaxBatch: 10, Observer: inbox.ObserverFunc(func(_ context.Context, e inbox.Event) {
		if e.Kind == inbox.Claimed {
			first.Do(runtime.Goexit)
		}
	})})

	require.Equal(t, []handler.Outcome{handler.Processed, handler.Processed}, processAll(t, in, distinctKeys(2)...))
	require.Equal(t, 2, b.count(t, `SELECT count(*) FROM effects`))
}

// A handler sees the earlier of HandlerTimeout and its caller's deadline, as it would alone.
func TestBatch_Deadline(t *testing.T) {
	t.Parallel()

	for _, tt := range []struct{ handler, caller time.Duration }{{time.Minute, time.Hour}, {time.Hour, time.Minute}} {
		ctx, cancel := context.WithTimeout(t.Context(), tt.caller)
		defer cancel()
		var first sync.Once
		var seen time.Time
		in := setup(t).inbox(t, func(ctx context.Context, _ pgx.Tx, _ *handler.Message) error {
			first.Do(func() { seen, _ = ctx.Deadline() })
			return nil
		}, inbox.Config{MaxBatch: 10, HandlerTimeout: tt.handler, Lease: 2 * time.Hour})

		_, err := in.ProcessBatch(ctx, distinctKeys(2))

		require.NoError(t, err)
		require.WithinDuration(t, time.Now(), seen, time.Minute)
	}
}

// Each handler returns within HandlerTimeout, but together they exceed it.
func TestBatch_HandlerTimeoutBoundsTheBatch(t *testing.T) {
	t.Parallel()

	const each, messages = 100 * time.Millisecond, 7 // below the general limit of a second
	in := setup(t).inbox(t, func(context.Context, pgx.Tx, *handler.Message) error {
		time.Sleep(each)
		return nil
	}, inbox.Config{MaxBatch: 10, HandlerTimeout: (messages - 1) * each})

	outcomes := processAll(t, in, distinctKeys(messages)...)

	require.Equal(t, slices.Repeat([]handler.Outcome{handler.Processed}, messages), outcomes)
	require.EqualValues(t, 1, in.Stats().BatchesUndone)
}

// A handler starts a goroutine with its context. That goroutine must not outlive the batch.
func TestBatch_ContextEndsWithTheBatch(t *testing.T) {
	t.Parallel()

	done := make(chan (<-chan struct{}), 4) // two handlers, and a repeat of each after a slow batch
	in := setup(t).inbox(t, func(ctx context.Context, _ pgx.Tx, _ *handler.Message) error {
		done <- ctx.Done()
		return nil
	}, inbox.Config{MaxBatch: 10})

	processAll(t, in, distinctKeys(2)...)

	require.EqualValues(t, 1, in.Stats().Batches)
	select {
	case <-<-done:
	default:
		require.Fail(t, "the handler's context has not ended")
	}
}

// The only worker is busy with another call. A cancelled caller must not wait for that worker.
func TestBatch_WaitingCallerCancels(t *testing.T) {
	t.Parallel()

	b, release := setup(t), make(chan struct{})
	in := b.inbox(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		<-release
		return effect(ctx, tx, msg)
	}, inbox.Config{MaxBatch: 10, Workers: 1})
	var other sync.WaitGroup
	other.Go(func() { _, _ = in.Process(t.Context(), message("other")) })
	require.Eventually(t, func() bool { return in.Stats().Running == 1 }, deadline, tick)
	ctx, cancel := context.WithCancel(t.Context())
	returned := make(chan []inbox.Result, 1)
	go func() {
		results, _ := in.ProcessBatch(ctx, distinctKeys(2))
		returned <- results
	}()
	require.Eventually(t, func() bool { return in.Stats().Waiting == 2 }, deadline, tick)

	cancel()

	require.Eventually(t, func() bool { return len(returned) == 1 }, deadline, tick)
	for _, r := range <-returned {
		require.ErrorIs(t, r.Err, context.Canceled)
	}
	close(release)
	other.Wait()
	require.Equal(t, 1, b.count(t, `SELECT count(*) FROM effects`))
}
