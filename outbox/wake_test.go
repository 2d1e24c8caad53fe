package outbox_test

import (
	"context"
	"log/slog"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/outbox"
)

// lazy returns a config whose poll interval exceeds the test's duration.
func lazy() outbox.RelayConfig {
	cfg := quick()
	cfg.Poll = time.Hour
	return cfg
}

// An idle relay is woken by its own process, or by another process through the
// database.
func TestRelay_Wake(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	t.Run("InProcess", func(t *testing.T) {
		t.Parallel()

		b := setup(t)
		b.writer = b.writer.AfterCommit(func() {})
		b.write(t, order("first", 1))
		relay := b.relay(t, &recorder{}, lazy())
		b.awaitPublished(t, 1)
		for i := range int64(20) {
			b.write(t, order("1", i+1))
			relay.Wake()
			b.awaitPublished(t, int(i)+2)
		}
	})
	t.Run("Notified", func(t *testing.T) {
		t.Parallel()

		b := setup(t)
		b.writer = b.writer.AfterCommit(func() {})
		b.write(t, order("first", 1))
		b.relay(t, &recorder{}, lazy())
		b.awaitPublished(t, 1)
		n := outbox.NewNotifier(b.Pool, b.Schema)
		ctx, stop := context.WithCancel(t.Context())
		done := make(chan error, 1)
		go func() { done <- n.Run(ctx) }()
		for i := range int64(20) {
			b.write(t, order("1", i+1))
			// A notification is lost if the relay does not listen yet, so the test repeats it.
			testkit.Await(t, "the publication after Wake", func() bool {
				n.Wake()
				return query[int64](t, b, `SELECT count(*) FROM outbox WHERE published_at IS NOT NULL`) == i+2
			})
		}
		stop()
		require.NoError(t, <-done)
	})
}

// A pooler in transaction mode delivers no notifications. The relay detects and
// logs that, and polls.
func TestRelay_PgBouncer(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	requireRelayPolls(t, b, b.PgBouncer(t)+"&default_query_exec_mode=cache_describe")
}

// If PgBouncer keeps prepared statements, the relay works in pgx's default mode.
func TestRelay_PgBouncerKeepsPrepared(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	requireRelayPolls(t, b, b.PreparingPgBouncer(t))
}

func requireRelayPolls(t *testing.T, b *testBundle, url string) {
	t.Helper()
	cfg, err := pgxpool.ParseConfig(url + "&pool_max_conns=6")
	require.NoError(t, err)
	pool, err := pgxpool.NewWithConfig(t.Context(), cfg)
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	log := &testkit.Log{}
	relayCfg := quick()
	relayCfg.Schema, relayCfg.Logger = b.Schema, log.Logger(slog.LevelInfo)
	relay, err := outbox.NewRelay(pool, &recorder{}, relayCfg)
	require.NoError(t, err)
	ctx, stop := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- relay.Run(ctx) }()

	require.Eventually(t, func() bool { return log.Has("relay is polling") }, deadline, tick, "relay is polling")
	for i := range int64(20) {
		b.write(t, order("1", i+1))
	}
	b.awaitPublished(t, 20)
	stop()
	require.NoError(t, <-done)
	require.NotContains(t, log.String(), slog.LevelError.String())
}

// A handler's goroutines write with its context, each for a transaction of its own. A change
// of the cause would race with the handler's savepoints, which copy it.
func TestWriter_SharedCause(t *testing.T) {
	t.Parallel()

	var cause handler.Cause

	require.NoError(t, outbox.Writer{}.Queue(handler.WithCause(t.Context(), &cause), &pgx.Batch{}, order("1", 1)))

	require.Zero(t, cause)
}
