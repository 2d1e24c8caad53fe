package idempotency_test

import (
	"context"
	"crypto/rand"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/idempotency"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/schema"
)

// start runs f until the returned function is called, which requires a clean end.
func start(t *testing.T, f func(context.Context) error) (stop func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- f(ctx) }()
	return func() {
		cancel()
		require.NoError(t, <-done)
	}
}

// A service purges several batches of expired keys. Such a key is new again, and the others stay.
func TestRun_PurgesInAService(t *testing.T) {
	t.Parallel()

	b := setup(t)
	keys := b.keys(t, idempotency.Config{})
	h := keys.Handler(placeOrder)
	post(h, "expired")
	kept := post(b.keys(t, idempotency.Config{Retention: 25 * time.Hour}).Handler(placeOrder), "kept")
	b.exec(t, `
		UPDATE responses SET keep_until = keep_until - interval '24 hours';
		INSERT INTO responses (idempotency_key, scope, api, fingerprint, route, keep_until)
		SELECT n, 'bob', 'removed', gen_random_uuid(), 'POST', now() - interval '1 day' FROM generate_series(1, 2500) AS n`)
	service, err := semel.New(b.Pool, semel.Config{
		Logger: slog.New(slog.DiscardHandler),
		Consumers: []semel.Consumer{{
			Name: "shipping", Handler: func(context.Context, pgx.Tx, *handler.Message) error { return nil },
			Config: inbox.Config{Schema: b.Schema},
		}},
	})
	require.NoError(t, err)

	stop := start(t, func(ctx context.Context) error { return service.Run(ctx, keys.Run) })
	testkit.Await(t, "the purge", func() bool { return b.count(t, "responses") <= 1 })
	stop()

	require.Equal(t, kept.replayed(), post(h, "kept"))
	require.Equal(t, "order 3: a book", post(h, "expired").Body)
	require.Empty(t, b.log.String())
}

// Without its table, a request has no effect, and both the log and Run name the remedy.
func TestRun_NoSchema(t *testing.T) {
	t.Parallel()

	b := setup(t)
	keys := b.keys(t, idempotency.Config{Schema: "absent_" + rand.Text()})

	require.ErrorIs(t, keys.Run(t.Context()), schema.ErrOutdated)
	require.Equal(t, 503, post(keys.Handler(placeOrder), "k").Status)
	require.True(t, b.log.Has("ERROR", "semel migrate up"), b.log.String())
	require.Zero(t, b.count(t, "orders"))
}

// The printed grants are enough. Without DELETE only the purge fails, and without UPDATE Run does.
func TestRun_Grants(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	role := strings.ToLower("semel_test_" + rand.Text())
	var grants strings.Builder
	require.NoError(t, schema.Grants(&grants, b.Schema, schema.Application, role))
	b.exec(t, `CREATE ROLE `+role+`; GRANT ALL ON orders TO `+role+`;`+grants.String())
	t.Cleanup(func() {
		_, err := b.Pool.Exec(context.Background(), `DROP OWNED BY `+role+`; DROP ROLE `+role)
		require.NoError(t, err)
	})
	keys := b.keysOn(t, b.poolWith(t, "role", role), idempotency.Config{})
	h := keys.Handler(placeOrder)
	require.Equal(t, post(h, "k").replayed(), post(h, "k"))
	b.exec(t, `UPDATE responses SET keep_until = '-infinity'`)
	stop := start(t, keys.Run)
	testkit.Await(t, "the purge", func() bool { return b.count(t, "responses") == 0 })
	stop()

	b.exec(t, `REVOKE DELETE ON responses FROM `+role)
	stop = start(t, keys.Run)
	testkit.Await(t, "a warning", func() bool { return b.log.Has("WARN", "purge failed") })
	stop()

	b.exec(t, `REVOKE UPDATE ON responses FROM `+role)
	require.ErrorIs(t, keys.Run(t.Context()), schema.ErrForbidden)
	require.Equal(t, 503, post(h, "k").Status)
	require.True(t, b.log.Has("ERROR", "semel migrate grants"), b.log.String())
	require.Equal(t, 1, b.count(t, "orders"))
}

// The schema of one tenant is locked when Run starts, and then turns out to need a migration. That once ended
// a service which had been serving its other tenants for some time.
func TestRun_LateAndMisinstalled(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	keys := b.keys(t, idempotency.Config{})
	post(keys.Handler(placeOrder), "k")
	b.exec(t, `UPDATE responses SET keep_until = '-infinity';
		CREATE TABLE last_migration AS SELECT * FROM schema_migrations ORDER BY version DESC LIMIT 1;
		DELETE FROM schema_migrations WHERE version = (SELECT version FROM last_migration)`)
	lock, err := b.Pool.Begin(t.Context())
	require.NoError(t, err)
	defer lock.Rollback(t.Context()) //nolint:errcheck // for a failed test
	_, err = lock.Exec(t.Context(), `LOCK TABLE schema_migrations`)
	require.NoError(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	ended := make(chan error, 1)
	go func() { ended <- keys.Run(ctx) }()
	testkit.Await(t, "the end of the first check", func() bool { return b.log.Has("WARN", "purge failed") })

	require.NoError(t, lock.Rollback(t.Context()))

	testkit.Await(t, "the report", func() bool {
		return b.log.Has("ERROR", "schema became available", "semel migrate up") || len(ended) > 0
	})
	require.Empty(t, ended)
	b.exec(t, `INSERT INTO schema_migrations TABLE last_migration`)
	testkit.Await(t, "the purge", func() bool { return b.count(t, "responses") == 0 })
	cancel()
	require.NoError(t, <-ended)
}

// An outage does not stop the service.
func TestRun_Outage(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	pool := openPool(t, b.URL, func(c *pgxpool.Config) {
		c.ConnConfig.DialFunc = func(context.Context, string, string) (net.Conn, error) { return nil, syscall.ECONNREFUSED }
	})
	keys := b.keysOn(t, pool, idempotency.Config{})

	stop := start(t, keys.Run)
	testkit.Await(t, "a warning", func() bool { return b.log.Has("WARN", "purge failed") })
	stop()

	a := post(keys.Handler(placeOrder), "k")
	require.Equal(t, http.StatusServiceUnavailable, a.Status)
	require.Equal(t, "1", a.Header.Get("Retry-After"))
}

// Requests once came on top of a service's consumers, so that together they held the whole pool.
// Leases, crash marks, the ledger and probes then got no connection.
func TestRun_TakesTurnsWithConsumers(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	pool := b.NewPool(t, 3) // one connection for handlers
	keys := b.keysOn(t, pool, idempotency.Config{Timeout: 300 * time.Millisecond})
	h := keys.Handler(placeOrder)
	var handling atomic.Bool
	held, release := context.WithCancel(t.Context())
	defer release()
	hold := func(context.Context, pgx.Tx, *handler.Message) error {
		handling.Store(true)
		<-held.Done()
		return nil
	}
	service, err := semel.New(pool, semel.Config{
		Logger:    slog.New(slog.DiscardHandler),
		Consumers: []semel.Consumer{{Name: "shipping", Handler: hold, Config: inbox.Config{Schema: b.Schema}}},
	})
	require.NoError(t, err)
	b.exec(t, `INSERT INTO responses (idempotency_key, scope, api, fingerprint, route, keep_until) VALUES ('', '', '', gen_random_uuid(), '', '-infinity')`)
	stop := start(t, func(ctx context.Context) error { return service.Run(ctx, keys.Run) })
	testkit.Await(t, "the start of Run", func() bool { return b.count(t, "responses") == 0 })
	_, err = service.Inbox("shipping").Store(t.Context(), &handler.Message{ID: "1"})
	require.NoError(t, err)
	testkit.Await(t, "the consumer's handler", handling.Load)

	during := post(h, "a")
	release()

	require.Equal(t, 503, during.Status)
	require.True(t, b.log.Has("ERROR", "wait for other handlers of"), b.log.String())
	require.Equal(t, 201, repeat(t, h, "a").Status)
	require.Equal(t, 201, repeat(t, h, "b").Status)
	stop()
}
