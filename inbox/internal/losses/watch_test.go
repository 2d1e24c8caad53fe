package losses_test

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
	"github.com/semel-go/semel/internal/testkit/pgserver"
	"github.com/semel-go/semel/internal/testkit/services"
)

// Only the worker's poll looked for lost commits, and a paused consumer does not poll.
// Webhooks that it had stored were lost in a restore, and the next deploy removed the only proof.
func TestLossWatch_WithoutWork(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	services.Postgres(t)
	server := pgserver.New(t, "")
	b := migratedAt(t, server.URL())
	release := make(chan struct{})
	unblock := sync.OnceFunc(func() { close(release) })
	defer unblock()
	blocks := inbox.Config{Workers: 1, WorkAhead: 1, HandlerTimeout: time.Hour, DrainTimeout: time.Hour}
	// A message counts as running before it reaches Prepare. Until then, it would not hold up a drain.
	var blocked atomic.Int64
	blocks.Prepare = func(context.Context, *handler.Message) error {
		blocked.Add(1)
		<-release
		return nil
	}
	gate := inboxkit.NewProvider(breaker.Config{OpenFor: time.Hour, OpenMax: time.Hour})
	paused, gated := b.Watch(t, "shipping", inbox.Config{}), b.Watch(t, "gated", gate.Gated())
	full, draining := b.Watch(t, "full", blocks), b.Watch(t, "draining", blocks)
	storing := b.Watch(t, "storing", inbox.Config{})
	require.NoError(t, paused.Ready(t.Context()))
	b.Pause(t)
	gate.GoesDown()

	server.Stop()
	snapshot, err := server.Copy(t.Context())
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, snapshot.Close()) })
	b.Pool.Reset()
	require.NoError(t, server.Start(t.Context()))

	var working sync.WaitGroup
	t.Cleanup(working.Wait)
	for _, w := range []*inboxkit.Sampled{paused, gated, full} {
		working.Go(func() { _ = w.Work(t.Context()) })
	}
	ctx, drain := context.WithCancel(t.Context())
	drained := make(chan error, 1)
	working.Go(func() { drained <- draining.Work(ctx) })
	lostAt := time.Now()
	for _, w := range []*inboxkit.Sampled{paused, gated, full, draining, storing} {
		_, err := w.Store(t.Context(), inboxkit.Fresh())
		require.NoError(t, err)
	}
	testkit.Await(t, "that no consumer polls", func() bool {
		return paused.Stats().Paused && gated.Stats().Paused && blocked.Load() == 2
	})
	drain()

	server.Stop()
	require.NoError(t, server.Restore(t.Context(), snapshot))
	b.Pool.Reset()
	require.NoError(t, server.Start(t.Context()))

	for name, w := range map[string]*inboxkit.Sampled{"Paused": paused, "GateClosed": gated, "WorkersFull": full} {
		t.Run(name, func(t *testing.T) {
			testkit.Await(t, "the report", func() bool { return len(w.Recorded(t)) > 0 })
			w.RequireSpan(t, lostAt, lostAt)
		})
	}
	t.Run("Shutdown", func(t *testing.T) {
		unblock()
		require.NoError(t, <-drained)
		draining.RequireSpan(t, lostAt, lostAt)
	})
	t.Run("OnlyStores", func(t *testing.T) {
		require.NoError(t, storing.FlushActivity(t.Context()))
		storing.RequireSpan(t, lostAt, lostAt)
	})
}

// A dump was loaded into a running server. A server was known only by its start time,
// so the process never looked for the messages that it had acknowledged.
func TestLossWatch_TableReplaced(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for _, way := range []string{"ProcessBatch", "Store", "StoreAll"} {
		t.Run(way, func(t *testing.T) {
			t.Parallel()

			b := inboxkit.SetupQuiet(t)
			w := b.Watch(t, "shipping", inbox.Config{MaxBatch: 10})
			accept := func() { inboxkit.WaysToAccept()[way](t, b, w.Inbox, inboxkit.Fresh()) }
			accept()
			b.Exec(t, `CREATE TABLE dump AS TABLE processed_messages`)
			b.Exec(t, `VACUUM FULL processed_messages`)
			lostAt := time.Now()
			accept()
			w.RequireNoLoss(t)

			b.Exec(t, `TRUNCATE processed_messages; INSERT INTO processed_messages TABLE dump`)
			accept()

			w.RequireSpan(t, lostAt, lostAt)
		})
	}
}
