package outbox_test

import (
	"context"
	"log/slog"
	"net"
	"net/url"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/operator/outboxstore"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/faultproxy"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/outbox"
)

// brief returns a config with short leases.
func brief() outbox.RelayConfig {
	cfg := quick()
	cfg.Lease, cfg.AttemptTimeout = testkit.ShortTimeout, 200*time.Millisecond
	return cfg
}

// Another relay takes over a dead relay's shards when its leases expire, and
// not earlier.
func TestRelay_Takeover(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	b.write(t, order("1", 1))
	b.exec(t, `INSERT INTO semel.relays (id, name, alive_until) VALUES ('00000000-0000-7000-8000-000000000001', 'dead', clock_timestamp() + interval '2 s')`)
	b.exec(t, `UPDATE semel.relay_leases SET owner = '00000000-0000-7000-8000-000000000001', epoch = 7, expires_at = clock_timestamp() + interval '2 s'`)
	b.relay(t, &recorder{ordered: true}, brief())

	b.awaitPublished(t, 1)
	b.awaitLeases(t, 64)

	require.True(t, query[bool](t, b, `SELECT published_at > started_at + interval '1 s' FROM semel.outbox, semel.relays WHERE name <> 'dead'`))
	require.Equal(t, int64(8), query[int64](t, b, `SELECT min(epoch) FROM semel.relay_leases`))
}

// The lease expires during a batch, and then the old owner resumes.
// Its results are rejected, counted and logged, and its remaining events are
// not sent (langwatch#7037).
func TestRelay_OldOwnerWakesUp(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	var events []outbox.Event
	for v := range int64(50) {
		events = append(events, order("1", v+1))
	}
	b.write(t, events...)
	proxy, pool := b.through(t)
	log := &testkit.Log{}
	cfg := brief()
	cfg.Schema, cfg.Logger, cfg.Batch = b.Schema, log.Logger(slog.LevelInfo), 10
	sent := make(chan struct{}, 100)
	wake := make(chan struct{})
	var frozen atomic.Bool
	frozen.Store(true)
	old := &recorder{ordered: true, answer: func(context.Context, *handler.Message) error {
		if frozen.Load() { // ignores the deadline, like a stopped process
			sent <- struct{}{}
			<-wake
			frozen.Store(false)
		}
		return nil
	}}
	first, err := outbox.NewRelay(pool, old, cfg)
	require.NoError(t, err)
	ctx, stop := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- first.Run(ctx) }()
	<-sent
	proxy.Pause() // prevents lease renewal

	second := &recorder{ordered: true}
	b.relay(t, second, brief())
	b.awaitPublished(t, 50)
	requireOrder(t, second.messages(), 50)
	close(wake)
	require.Eventually(t, func() bool { return len(old.messages()) == 10 }, deadline, 10*time.Millisecond)
	proxy.Resume()

	require.Eventually(t, func() bool { return first.Stats().Stale == 10 }, deadline, 10*time.Millisecond)
	require.Eventually(t, func() bool { return log.Has("relay published stale events") }, deadline, 10*time.Millisecond)
	stop()
	require.NoError(t, <-done)
	require.Len(t, old.messages(), 10, "the tail was not sent")
}

// through returns a pool that connects through a fault proxy.
func (b *testBundle) through(t *testing.T) (*faultproxy.Proxy, *pgxpool.Pool) {
	t.Helper()
	cfg, err := pgxpool.ParseConfig(b.URL)
	require.NoError(t, err)
	proxy := faultproxy.New(t, net.JoinHostPort(cfg.ConnConfig.Host, strconv.Itoa(int(cfg.ConnConfig.Port))))
	u, err := url.Parse(b.URL)
	require.NoError(t, err)
	u.Host = proxy.Addr()
	q := u.Query()
	q.Set("pool_max_conns", "6")
	u.RawQuery = q.Encode()
	pool, err := pgxpool.New(t.Context(), u.String())
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	return proxy, pool
}

// The relay resumes after a database outage, without duplicates.
func TestRelay_DatabaseUnavailable(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	proxy, pool := b.through(t)
	log := &testkit.Log{}
	cfg := brief()
	cfg.Schema, cfg.Logger = b.Schema, log.Logger(slog.LevelInfo)
	p := &recorder{ordered: true}
	relay, err := outbox.NewRelay(pool, p, cfg)
	require.NoError(t, err)
	ctx, stop := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- relay.Run(ctx) }()
	b.write(t, order("1", 1))
	b.awaitPublished(t, 1)

	proxy.Refuse(true)
	proxy.Cut()
	b.write(t, order("1", 2))
	require.Eventually(t, func() bool { return log.Has("relay cannot read the outbox") }, deadline, tick, "relay cannot read the outbox")
	proxy.Refuse(false)

	b.awaitPublished(t, 2)
	stop()
	require.NoError(t, <-done)
	requireOrder(t, p.messages(), 2)
}

// A relay is stopped while it acquires leases. A statement cancelled during its
// commit could acquire them after the final release, which blocks their events
// until expiry. So the statement completes first.
func TestRelay_StoppedWhileItTakesLeases(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	b.exec(t, `CREATE SEQUENCE semel.starts`)
	b.exec(t, `CREATE SEQUENCE semel.ends`)
	b.exec(t, `CREATE FUNCTION semel.slowly() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
			IF EXISTS (SELECT FROM taken WHERE owner IS NOT NULL) THEN PERFORM nextval('starts'), pg_sleep(1), nextval('ends'); END IF;
			RETURN NULL;
		END $$`)
	b.exec(t, `CREATE TRIGGER slowly AFTER UPDATE ON semel.relay_leases REFERENCING NEW TABLE AS taken FOR EACH STATEMENT EXECUTE FUNCTION semel.slowly()`)
	taking := func() int {
		return query[int](t, b, `SELECT count(*)::int FROM pg_stat_activity WHERE wait_event = 'PgSleep' AND application_name = $1`, b.Schema)
	}
	relay := b.relay(t, &recorder{}, outbox.RelayConfig{})
	testkit.Await(t, "the start of the statement", func() bool { return query[bool](t, b, `SELECT is_called FROM semel.starts`) })
	relay.stop()
	require.Zero(t, taking())
	require.True(t, query[bool](t, b, `SELECT is_called FROM semel.ends`), "the statement was not cancelled")
	require.Zero(t, query[int](t, b, `SELECT count(*)::int FROM semel.relay_leases WHERE owner IS NOT NULL`))
	require.Zero(t, query[int](t, b, `SELECT count(*)::int FROM semel.relays`))
}

// A restarted relay publishes nothing until the leases of its killed predecessor expire. It must say so.
func TestRelay_LogsItsWaitForOldLeases(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	const waits, killed = "relay is waiting for other relays' leases", "'00000000-0000-7000-8000-000000000001'"
	b, log := setup(t), &testkit.Log{}
	b.exec(t, `INSERT INTO semel.relays (id, name, alive_until) VALUES (`+killed+`, 'killed', now() + interval '1 h')`)
	b.exec(t, `UPDATE semel.relay_leases SET owner = `+killed+`, epoch = 7, expires_at = now() + interval '1 h'`)
	b.relay(t, &recorder{}, outbox.RelayConfig{Logger: log.Logger(slog.LevelInfo)})
	testkit.Await(t, "the log of the wait", func() bool { return log.Has(waits, "shards=128", "held_by=killed", "expire_in=") })

	b.exec(t, `UPDATE semel.relay_leases SET expires_at = now()`)

	testkit.Await(t, "the log of its end", func() bool { return log.Has("relay has taken over the leases that it waited for") })
	require.Len(t, log.Lines(waits), 1)
}

// A database from pg_dump --schema-only has no lease rows, and the relay silently published
// nothing. The log and the status report missing rows, and the relay resumes when they are back.
func TestRelay_ReportsMissingLeaseRows(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for name, missing := range map[string]int{"All": 256, "One": 4} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			b, log := setup(t), &testkit.Log{}
			b.exec(t, `DELETE FROM semel.relay_leases WHERE lo < $1`, missing)
			b.write(t, order("1", 1))
			status, err := outboxstore.New(b.Schema).Status(t.Context(), b.Pool)
			require.NoError(t, err)
			require.Equal(t, 256, status.UnownedShards)

			b.relay(t, &recorder{}, outbox.RelayConfig{Logger: log.Logger(slog.LevelInfo)})
			testkit.Await(t, "the error", func() bool { return log.Has("relay cannot renew its leases", "relay_leases lacks rows") })

			b.exec(t, `INSERT INTO semel.relay_leases (lo, hi) SELECT lo, lo + 3 FROM generate_series(0, 252, 4) AS lo ON CONFLICT DO NOTHING`)
			b.awaitPublished(t, 1)
			testkit.Await(t, "the recovery", func() bool { return log.Has("relay resumed renewing its leases") })
		})
	}
}
