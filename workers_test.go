package semel_test

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
)

// A consumer has far more workers than connections. All make their calls at once, but their stuck
// handlers hold only that consumer's share of the pool.
func TestWorkers_BeyondThePool(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	const workers = 50
	for name, tt := range map[string]struct {
		inService bool
		want      int64
	}{"Service": {true, 2}, "Alone": {false, 4}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			b.pool = b.db.NewPool(t, 6)
			var calling, handling atomic.Int64
			stuck, release := context.WithCancel(t.Context())
			defer release()
			wide := b.consumer("wide", func(context.Context, pgx.Tx, *handler.Message) error {
				handling.Add(1)
				<-stuck.Done()
				return nil
			})
			wide.Config.Workers, wide.Config.HandlerTimeout = workers, time.Hour
			unanswered, answer := context.WithCancel(t.Context())
			defer answer()
			wide.Config.Prepare = func(context.Context, *handler.Message) error {
				calling.Add(1)
				<-unanswered.Done()
				return nil
			}
			in, err := inbox.New(b.pool, wide.Name, wide.Handler, wide.Config)
			require.NoError(t, err)
			if tt.inService {
				b.cfg.Consumers = append(b.cfg.Consumers, wide)
				in = b.newService(t).Inbox(wide.Name)
			}
			results := make(chan error, workers)
			for _, id := range numbered("evt_", workers) {
				go func() {
					_, err := in.Process(t.Context(), &handler.Message{ID: id})
					results <- err
				}()
			}

			testkit.AwaitCount(t, "calls", workers, calling.Load)
			answer()
			testkit.AwaitCount(t, "handlers", tt.want, handling.Load)
			testkit.Never(t, "a further handler", 200*time.Millisecond, func() bool { return handling.Load() > tt.want })
			release()
			for range workers {
				require.NoError(t, <-results)
			}
		})
	}
}

// Stuck handlers hold all connections. The other workers start no message, because a pause or a shutdown could not stop it.
func TestWorkers_StartNoMessageWithoutAConnection(t *testing.T) {
	t.Parallel()

	const messages = 20
	b := setup(t)
	stuck, release := context.WithCancel(t.Context())
	defer release()
	in, err := inbox.New(b.pool, payments, func(context.Context, pgx.Tx, *handler.Message) error { <-stuck.Done(); return nil },
		inbox.Config{Schema: b.db.Schema, Workers: 50})
	require.NoError(t, err)
	var callers sync.WaitGroup
	for _, id := range numbered("evt_", messages) {
		callers.Go(func() { _, _ = in.Process(t.Context(), &handler.Message{ID: id}) })
	}

	testkit.AwaitCount(t, "entered messages", messages, func() int { s := in.Stats(); return s.Running + s.Waiting })
	require.Equal(t, defaultConns-2, in.Stats().Running)
	release()
	callers.Wait()
	require.EqualValues(t, messages, in.Stats().Processed)
}
