package inbox_test

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/inbox/internal/policy"
	"github.com/semel-go/semel/internal/testkit/services"
)

// processCopies handles n copies of one message concurrently and returns the
// result of each call.
func processCopies(ctx context.Context, in *inbox.Inbox, n int) []string {
	results := make([]string, n)
	var wg sync.WaitGroup
	for i := range n {
		wg.Go(func() {
			outcome, err := in.Process(ctx, message("evt_1"))
			results[i] = outcome.String()
			if err != nil {
				results[i] = "error: " + err.Error()
			}
		})
	}
	wg.Wait()
	return results
}

// Concurrent copies were handled twice, or all but one failed with a
// unique violation (grape-idempotency#10; laravel-cashier-mollie#321).
func TestConcurrency_FiftyCopiesInTwoProcesses(t *testing.T) {
	t.Parallel()

	b := setup(t)
	second := b.peer(t, childCopies)
	in := b.Inbox(t, effect, inbox.Config{})
	second.proceed(t)
	results := processCopies(t.Context(), in, 25)
	for range 25 {
		outcome, err := second.ReadLine()
		require.NoError(t, err)
		results = append(results, outcome)
	}
	require.NoError(t, second.Wait())

	counts := map[string]int{}
	for _, outcome := range results {
		counts[outcome]++
	}
	require.Equal(t, map[string]int{"processed": 1, "duplicate": 49}, counts)
	require.Equal(t, 1, b.Effects(t, "evt_1"))
}

// A process froze in a handler past every timeout, and another process
// handled the message. The first then resumed and also committed (River
// JobCompleteTx; wolverine#585).
func TestConcurrency_FrozenProcessWakesUp(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	frozen := b.peer(t, childFrozen)
	frozen.proceed(t)
	frozen.await(t, "running")
	require.NoError(t, frozen.Signal(syscall.SIGSTOP))

	in := b.Inbox(t, effect, inbox.Config{LockTimeout: 100 * time.Millisecond})
	outcome, err := in.Process(t.Context(), message("evt_1"))
	require.NoError(t, err)
	require.Equal(t, handler.Processed, outcome, "the server released the frozen process's claim")
	require.Zero(t, in.Stats().FailedAttempts, "waiting for another process is not a failure")

	require.NoError(t, frozen.Signal(syscall.SIGCONT))
	frozen.proceed(t)
	frozen.await(t, "duplicate")
	require.NoError(t, frozen.Wait())
	require.Equal(t, 1, b.Effects(t, "evt_1"))
	require.Empty(t, b.Letters(t))
}

// Copies in one process wait without a connection, so 50 of them do not exhaust
// a small pool.
func TestConcurrency_CopiesHoldNoConnection(t *testing.T) {
	t.Parallel()

	b := setup(t)
	running, release := make(chan struct{}), make(chan struct{})
	in := b.Inbox(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		if msg.ID == "evt_1" {
			close(running)
			<-release
		}
		return effect(ctx, tx, msg)
	}, inbox.Config{Workers: 2})

	var wg sync.WaitGroup
	results := make(chan []string, 1)
	wg.Go(func() { results <- processCopies(t.Context(), in, 50) })
	<-running
	require.Eventually(t, func() bool { return in.Stats().Waiting == 49 }, deadline, tick)
	require.EqualValues(t, 1, b.Pool.Stat().AcquiredConns())

	outcome, err := in.Process(t.Context(), message("evt_2"))
	require.NoError(t, err)
	require.Equal(t, handler.Processed, outcome, "the copies do not block another message")

	close(release)
	wg.Wait()
	require.Equal(t, 49, strings.Count(strings.Join(<-results, ","), "duplicate"))
	require.Equal(t, 1, b.Effects(t, "evt_1"))
}

// If the first copy is not settled, a waiting copy makes its own claim and is
// handled.
func TestConcurrency_FirstCopyNotSettled(t *testing.T) {
	t.Parallel()

	b := setup(t)
	ctx, cancel := context.WithCancel(t.Context())
	running := make(chan struct{})
	var once sync.Once
	in := b.Inbox(t, func(hctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		first := false
		once.Do(func() { first = true })
		if first {
			close(running)
			<-hctx.Done()
			return hctx.Err()
		}
		return effect(hctx, tx, msg)
	}, inbox.Config{})

	var wg sync.WaitGroup
	wg.Go(func() {
		_, err := in.Process(ctx, message("evt_1"))
		require.ErrorIs(t, err, context.Canceled)
	})
	<-running
	wg.Go(func() {
		outcome, err := in.Process(t.Context(), message("evt_1"))
		require.NoError(t, err)
		require.Equal(t, handler.Processed, outcome)
	})
	require.Eventually(t, func() bool { return in.Stats().Waiting == 1 }, deadline, tick)
	cancel()
	wg.Wait()
	require.Equal(t, 1, b.Effects(t, "evt_1"))
}

// Under SERIALIZABLE and REPEATABLE READ every conflict raises 40001.
// Counted as a failure, it spent the attempts of healthy messages
// (MassTransit#5114; Altinn/dialogporten#1763).
func TestConcurrency_StrictIsolation(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for _, level := range []pgx.TxIsoLevel{pgx.RepeatableRead, pgx.Serializable} {
		t.Run(strings.ReplaceAll(string(level), " ", ""), func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			workers := services.Size(8, 64)
			pool := b.NewPool(t, 66)
			var mu sync.Mutex // guards runs
			runs := make(map[string]int64)
			in := b.InboxOn(t, pool, "shipping", func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
				mu.Lock()
				runs[msg.ID]++
				mu.Unlock()
				if err := effect(ctx, tx, msg); err != nil {
					return err
				}
				_, err := tx.Exec(ctx, `UPDATE balances SET amount = amount + 1 WHERE id = 1`)
				return err
			}, inbox.Config{Workers: workers, HandlerTimeout: 5 * time.Minute, TxOptions: pgx.TxOptions{IsoLevel: level}})

			messages := services.Size(32, 128)
			var wg sync.WaitGroup
			for i := range messages {
				wg.Go(func() {
					outcome, err := in.Process(t.Context(), message(fmt.Sprintf("evt_%d", i)))
					require.NoError(t, err)
					require.Equal(t, handler.Processed, outcome)
				})
			}
			wg.Wait()

			require.Equal(t, messages, b.Count(t, `SELECT amount FROM balances WHERE id = 1`))
			require.Equal(t, messages, b.Count(t, `SELECT count(*) FROM effects`))
			stats := in.Stats()
			require.Positive(t, stats.Reruns, "the test caused conflicts")
			var beyondBound int64 // on a slow machine, a message can lose more conflicts in a row than are free
			for _, n := range runs {
				beyondBound += n / (policy.MaxReruns + 1)
			}
			require.LessOrEqual(t, stats.FailedAttempts, beyondBound, "a conflict is not a failure")
			require.Empty(t, b.Letters(t))
		})
	}
}

// The victim of a deadlock reruns without spending an attempt.
func TestConcurrency_Deadlock(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	b.Exec(t, `INSERT INTO balances VALUES (2, 0)`)
	meet := make(chan struct{})
	var arrived sync.WaitGroup
	arrived.Add(2)
	go func() { arrived.Wait(); close(meet) }()
	var firstRuns sync.Map
	in := b.Inbox(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		order := []int{1, 2}
		if msg.ID == "evt_2" {
			order = []int{2, 1}
		}
		for i, id := range order {
			if _, err := tx.Exec(ctx, `UPDATE balances SET amount = amount + 1 WHERE id = $1`, id); err != nil {
				return err
			}
			if _, again := firstRuns.LoadOrStore(msg.ID, true); i == 0 && !again {
				arrived.Done()
				<-meet // each handler holds one row and needs the other
			}
		}
		return nil
	}, inbox.Config{})

	var wg sync.WaitGroup
	for _, id := range []string{"evt_1", "evt_2"} {
		wg.Go(func() {
			outcome, err := in.Process(t.Context(), message(id))
			require.NoError(t, err)
			require.Equal(t, handler.Processed, outcome)
		})
	}
	wg.Wait()
	require.Equal(t, 4, b.Count(t, `SELECT sum(amount)::int FROM balances`))
	require.Zero(t, in.Stats().FailedAttempts)
	require.Positive(t, in.Stats().Reruns)
}
