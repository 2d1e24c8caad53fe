package semel_test

import (
	"context"
	"crypto/rand"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/operator/health"
	"github.com/semel-go/semel/internal/postgres/primary"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/schema"
	"github.com/semel-go/semel/transports/webhook"
)

// setupTenants returns n tenants in the order of their schemas. The service of the first has the
// parts of all. Each consumer has the name of its schema.
func setupTenants(t *testing.T, n int, statementTimeout time.Duration) (all []*testBundle) {
	t.Helper()
	for range n {
		b := setup(t)
		b.cfg.Consumers[0].Name = b.db.Schema
		b.cfg.Consumers[0].Config.StatementTimeout, b.cfg.Relays[0].Config.StatementTimeout = statementTimeout, statementTimeout
		all = append(all, b)
	}
	slices.SortFunc(all, func(a, b *testBundle) int { return strings.Compare(a.db.Schema, b.db.Schema) })
	cfg := &all[0].cfg
	for _, other := range all[1:] {
		cfg.Consumers, cfg.Relays = append(cfg.Consumers, other.cfg.Consumers...), append(cfg.Relays, other.cfg.Relays...)
	}
	return all
}

// lock locks a table of the tenant, as VACUUM FULL does. Unlock may be called repeatedly.
func (b *testBundle) lock(t *testing.T, table string) (unlock func()) {
	t.Helper()
	tx, err := b.db.Pool.Begin(t.Context())
	require.NoError(t, err)
	_, err = tx.Exec(t.Context(), "LOCK TABLE "+table)
	require.NoError(t, err)
	return func() { _ = tx.Rollback(context.Background()) }
}

// hook sends a webhook to the tenant, and returns the status of the answer.
func (b *testBundle) hook(t *testing.T, r *running, id string, timeout time.Duration) int {
	preset := webhook.StandardWebhooks(secret)
	hook, err := webhook.NewHandler(r.Inbox(b.db.Schema), preset, webhook.Config{Timeout: timeout, Logger: slog.New(slog.DiscardHandler)})
	require.NoError(t, err)
	req, w := httptest.NewRequest(http.MethodPost, "/", strings.NewReader(`{"type": "paid"}`)), httptest.NewRecorder()
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("Webhook-Id", id)
	require.NoError(t, preset.Sign(req, time.Now()))
	hook.ServeHTTP(w, req)
	return w.Code
}

// requireServed follows one webhook of the tenant to its published event.
func (b *testBundle) requireServed(t *testing.T, r *running) {
	t.Helper()
	testkit.Await(t, "a stored webhook", func() bool { return b.hook(t, r, "served", 5*time.Second) == http.StatusOK })
	testkit.Await(t, "its event", func() bool { return len(b.broker.payloads()) == 1 })
}

// failLockWaits makes the server end the service's waits for locks soon. A short StatementTimeout
// would also fail healthy statements on a slow machine.
func (b *testBundle) failLockWaits(t *testing.T) {
	t.Helper()
	b.connect(t, func(config *pgxpool.Config) { config.ConnConfig.RuntimeParams["lock_timeout"] = "100ms" })
}

// The inbox of one of four tenants is locked. Its webhooks once took every connection of the pool.
func TestTenant_LockedLeavesThePool(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	all := setupTenants(t, 4, time.Hour)
	locked := all[0]
	r := locked.start(t)
	var senders sync.WaitGroup
	defer senders.Wait()
	unlock := locked.lock(t, "inbox_messages")
	defer unlock()

	for _, id := range numbered("evt_", 20) {
		senders.Go(func() { locked.hook(t, r, id, 5*time.Minute) })
	}
	testkit.Await(t, "waiting statements", func() bool {
		return locked.count(t, "pg_locks WHERE relation = 'inbox_messages'::regclass AND NOT granted") >= 2
	})

	for _, other := range all[1:] {
		other.requireServed(t, r)
	}
	unlock()
	testkit.Await(t, "the events of the delayed webhooks", func() bool { return len(locked.broker.payloads()) == 20 })
}

// Slow statements fill the share of a tenant, while the pool has room. Its leases must not expire.
func TestTenant_FullShareKeepsLeases(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for name, lease := range map[string]struct{ table, end, owner string }{
		"Inbox": {"inbox_messages", "ready_at", "lease_owner"},
		"Relay": {"relay_leases", "expires_at", "owner"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			b := setupTenants(t, 2, 0)[0]
			finish := make(chan struct{})
			defer close(finish)
			b.cfg.Consumers[0].Config.Workers = 1
			b.cfg.Consumers[0].Handler = func(context.Context, pgx.Tx, *handler.Message) error {
				<-finish
				return nil
			}
			r := b.start(t)
			for _, id := range []string{"runs", "waits"} {
				_, err := r.Inbox(b.db.Schema).Store(t.Context(), &handler.Message{ID: id})
				require.NoError(t, err)
			}
			leased := lease.table + " WHERE " + lease.owner + " IS NOT NULL"
			testkit.Await(t, "the leases", func() bool { return b.count(t, leased) >= 2 })

			for range defaultConns / 2 {
				conn, err := primary.Watch(b.pool).ShareOf(b.db.Schema).Acquire(t.Context())
				require.NoError(t, err)
				defer conn.Release()
			}

			var end string
			require.NoError(t, b.db.Pool.QueryRow(t.Context(), "SELECT max("+lease.end+")::text FROM "+leased).Scan(&end))
			testkit.Await(t, "a renewal", func() bool { return b.count(t, leased+" AND "+lease.end+" > '"+end+"'") > 0 })
		})
	}
}

// The pool is full, and one tenant is locked. Its renewal once took the only spare connection, so the other
// tenants lost their leases.
func TestTenant_LockedLeavesTheSpareConnections(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	all := setupTenants(t, 2, time.Hour)
	b, other := all[0], all[1]
	r := b.start(t)
	const leased = "relay_leases WHERE owner IS NOT NULL"
	testkit.Await(t, "the leases", func() bool { return other.count(t, leased) > 0 })
	var statements sync.WaitGroup
	defer statements.Wait()
	defer b.holdPool(t)()
	defer b.lock(t, "inbox_messages")()

	// The tenant asks for more spare connections than there are. Its statements wait until the test ends.
	read := "SELECT FROM " + pgx.Identifier{b.db.Schema, "inbox_messages"}.Sanitize()
	for range 6 {
		statements.Go(func() { _, _ = primary.Watch(b.pool).ShareOf(b.db.Schema).ForLeases().Exec(t.Context(), read) })
		statements.Go(func() {
			if conn, release, err := primary.SpareOf(b.pool, primary.Checks).AcquireAny(t.Context(), b.db.Schema); err == nil {
				defer release()
				_, _ = conn.Exec(t.Context(), read)
			}
		})
	}
	// Once a minute, the tenant's sample of its backlog waits too, on a spare connection for activity.
	waiting := func() int {
		return b.count(t, `pg_locks JOIN pg_stat_activity USING (pid)
			WHERE relation = 'inbox_messages'::regclass AND NOT granted AND query NOT LIKE '%activity_figures%'`)
	}
	testkit.Await(t, "waiting statements", func() bool { return waiting() >= 2 })

	for range 2 { // the first renewal may have begun before the lock
		var end string
		require.NoError(t, other.db.Pool.QueryRow(t.Context(), "SELECT max(expires_at)::text FROM "+leased).Scan(&end))
		testkit.Await(t, "a renewal", func() bool { return other.count(t, leased+" AND expires_at > '"+end+"'") > 0 })
	}
	r.awaitReady(t)
	require.Equal(t, 2, waiting())
}

// One locked tenant once failed the probe of every replica, which took all tenants offline.
func TestTenant_ReadyUntilAllFail(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	all := setupTenants(t, 2, time.Hour)
	b := all[0]
	b.failLockWaits(t)
	r := b.start(t)
	awaitOutage := func(tenant *testBundle) {
		testkit.Await(t, "a log that names the tenant", func() bool { return b.log.Has("ERROR", "database unavailable", tenant.db.Schema) })
	}
	unlock := b.lock(t, "inbox_messages")
	defer unlock()
	awaitOutage(b)
	require.NoError(t, r.Ready(t.Context()))

	defer all[1].lock(t, "inbox_messages")()
	awaitOutage(all[1])
	testkit.Await(t, "an unready service", func() bool { return r.Ready(t.Context()) != nil })

	unlock()
	r.awaitReady(t)
}

// With the default timeouts, the service stays ready, and the operator's views name the locked tenant.
func TestTenant_LockedRaisesAConcern(t *testing.T) {
	t.Parallel()
	services.Long(t)

	all := setupTenants(t, 2, 0)
	b := all[0]
	r := b.start(t)
	defer b.lock(t, "inbox_messages")()

	_, err := r.Inbox(b.db.Schema).Store(t.Context(), &handler.Message{ID: "refused"})
	require.ErrorIs(t, err, inbox.ErrOutage)
	testkit.Await(t, "the outage", func() bool { return r.Inbox(b.db.Schema).Stats().Paused })
	testkit.Await(t, "the concern", func() bool {
		require.NoError(t, r.Ready(t.Context()))
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		concerns := health.Judge(health.NewStore(b.db.Schema).Read(ctx, b.db.Pool))
		return slices.ContainsFunc(concerns, func(c health.Concern) bool { return c.Kind == health.Outage && c.Consumer == b.db.Schema })
	})
	all[1].requireServed(t, r)
}

// A process restarts while one tenant is locked. It once served no tenant until the lock had ended.
func TestTenant_LockedStartsLate(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for _, table := range []string{"inbox_messages", "consumers"} {
		t.Run(table, func(t *testing.T) {
			t.Parallel()

			all := setupTenants(t, 2, time.Hour)
			b := all[0]
			b.cfg.Migrate = true
			b.failLockWaits(t)
			unlock := b.lock(t, table)
			defer unlock()

			r := b.start(t)

			all[1].requireServed(t, r)
			testkit.Await(t, "the log", func() bool { return b.log.Has("ERROR", "the service started without that schema", b.db.Schema) })
			require.Zero(t, b.count(t, "relays"))
			unlock()
			b.requireServed(t, r)
			require.NoError(t, r.stop(t))
		})
	}
}

// A tenant is locked at the start, and then turns out to need a migration or a grant. That once ended a
// process which was already serving the other tenants.
func TestTenant_LateAndMisinstalled(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	tests := []struct {
		name, remedy string

		// damage gets the service's role, and returns the repair.
		damage func(t *testing.T, b *testBundle, role string) (repair func())
	}{
		{name: "OldSchema", remedy: "semel migrate up", damage: func(t *testing.T, b *testBundle, _ string) func() {
			b.exec(t, `CREATE TABLE last_migration AS SELECT * FROM schema_migrations ORDER BY version DESC LIMIT 1;
				DELETE FROM schema_migrations WHERE version = (SELECT version FROM last_migration)`)
			return func() { b.exec(t, `INSERT INTO schema_migrations TABLE last_migration`) }
		}},
		{name: "ConsumerLacksAGrant", remedy: "GRANT ", damage: func(t *testing.T, b *testBundle, role string) func() {
			b.exec(t, `REVOKE INSERT ON dead_letters FROM `+role)
			return func() { b.exec(t, `GRANT INSERT ON dead_letters TO `+role) }
		}},
		{name: "RelayLacksAGrant", remedy: "GRANT ", damage: func(t *testing.T, b *testBundle, role string) func() {
			b.exec(t, `REVOKE UPDATE ON relay_leases FROM `+role)
			return func() { b.exec(t, `GRANT UPDATE ON relay_leases TO `+role) }
		}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			all := setupTenants(t, 2, time.Hour)
			b, other := all[0], all[1]
			role := createRole(t, all)
			b.connect(t, func(config *pgxpool.Config) {
				config.ConnConfig.RuntimeParams["role"], config.ConnConfig.RuntimeParams["lock_timeout"] = role, "100ms"
			})
			repair := tt.damage(t, b, role)
			unlock := b.lock(t, "schema_migrations")
			defer unlock()
			r := b.start(t)

			unlock()

			testkit.Await(t, "the report", func() bool {
				return b.log.Has("ERROR", "schema became available", b.db.Schema, tt.remedy) || r.hasEnded()
			})
			require.False(t, r.hasEnded())
			require.NoError(t, r.Ready(t.Context()))
			other.requireServed(t, r)
			repair()
			b.requireServed(t, r)
			require.NoError(t, r.stop(t))
		})
	}
}

// createRole creates a role that may run the consumers and relays of all tenants.
func createRole(t *testing.T, all []*testBundle) string {
	t.Helper()
	role := strings.ToLower("semel_test_" + rand.Text())
	var grants strings.Builder
	for _, b := range all {
		require.NoError(t, schema.Grants(&grants, b.db.Schema, schema.Application, role))
		require.NoError(t, schema.Grants(&grants, b.db.Schema, schema.Relay, role))
	}
	all[0].exec(t, `CREATE ROLE `+role+`;`+grants.String())
	t.Cleanup(func() {
		_, err := all[0].db.Pool.Exec(context.Background(), `DROP OWNED BY `+role+`; DROP ROLE `+role)
		require.NoError(t, err)
	})
	return role
}

// Missing tables are a mistake in the deployment, so the healthy tenant does not start either.
func TestTenant_MissingTablesEndTheStart(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.cfg.Relays[0].Config.Schema = "z_never_migrated"

	require.Error(t, run(t, b.newService(t)).wait(t))
	require.False(t, b.log.Has("service started"))
}

// A service has a consumer and a relay in the schema of each tenant. Each relay kept a
// connection of its own, and the parts opened temporary ones, so 40 tenants needed 57.
func TestService_ConnectionsDoNotGrowWithTenants(t *testing.T) {
	t.Parallel()

	const listening, temporary = 1, 8
	for _, tenants := range []int{2, 12} {
		t.Run(strconv.Itoa(tenants), func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			all := []*testBundle{b}
			for len(all) < tenants {
				other := setup(t)
				b.cfg.Consumers = append(b.cfg.Consumers, other.consumer(other.db.Schema, other.writeEvent))
				b.cfg.Relays, all = append(b.cfg.Relays, other.cfg.Relays...), append(all, other)
			}
			var conns connCounter
			b.connect(t, conns.install)

			r := b.start(t)
			for _, consumer := range b.cfg.Consumers {
				_, err := r.Inbox(consumer.Name).Store(t.Context(), &handler.Message{ID: "evt_1"})
				require.NoError(t, err)
			}

			for _, tenant := range all {
				testkit.Await(t, "a tenant's event", func() bool { return len(tenant.broker.payloads()) == 1 })
				testkit.Await(t, "its activity", func() bool { return tenant.count(t, "activity_processes") == 2 })
			}
			testkit.Await(t, "one connection outside the pool", func() bool {
				open, _ := conns.counts()
				return open == int(b.pool.Stat().TotalConns())+listening
			})
			require.NoError(t, r.stop(t))
			_, most := conns.counts()
			require.LessOrEqual(t, most, defaultConns+listening+temporary)
		})
	}
}

// connCounter counts the connections of a pool and of its temporary copies. One that leaves its
// pool counts for ever.
type connCounter struct {
	mu         sync.Mutex // guards the fields below
	open, most int
}

func (c *connCounter) install(config *pgxpool.Config) {
	config.AfterConnect = func(context.Context, *pgx.Conn) error {
		c.add(1)
		return nil
	}
	config.BeforeClose = func(*pgx.Conn) { c.add(-1) }
}

func (c *connCounter) add(n int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.open += n
	c.most = max(c.most, c.open)
}

func (c *connCounter) counts() (open, most int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.open, c.most
}
