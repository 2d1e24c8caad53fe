package relay

import (
	"context"
	"crypto/rand"
	"log/slog"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/postgres/primary"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
)

// tenant is the listener of a relay whose schema need not exist.
type tenant struct {
	listener
	logged testkit.Log
	stop   func()
}

// listenAs runs a listener on the pool of run, until the test ends.
func listenAs(t *testing.T, run env, schemaName string) *tenant {
	t.Helper()
	n := &tenant{listener: listener{env: &run, written: newSignal(), hinted: newSignal()}}
	run.cfg.Schema, run.log, run.listenConns = schemaName, n.logged.Logger(slog.LevelInfo), listenConnsOf(run.db.pool.Pool)
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { n.run(ctx) })
	n.stop = func() { cancel(); running.Wait() }
	t.Cleanup(n.stop)
	return n
}

// listen returns a new tenant once it listens. The connection then wakes it.
func (b *testBundle) listen(t *testing.T) *tenant {
	t.Helper()
	n := listenAs(t, *b.env, rand.Text())
	n.awaitWake(t)
	return n
}

func (n *tenant) awaitWake(t *testing.T) {
	t.Helper()
	select {
	case <-n.written:
	case <-time.After(testkit.Timeout):
		t.Fatalf("the relay was not woken; its log: %s", &n.logged)
	}
}

func (n *tenant) requireNotified(t *testing.T) {
	t.Helper()
	require.NoError(t, Notify(t.Context(), n.db.pool, ChannelOf(n.cfg.Schema), ""))
	n.awaitWake(t)
}

// listeningSessions returns the process ids of the test's sessions that last changed their channels.
func (b *testBundle) listeningSessions(t *testing.T) (pids []int32) {
	t.Helper()
	require.NoError(t, b.db.Pool.QueryRow(t.Context(), `SELECT array_agg(pid) FROM pg_stat_activity
		WHERE application_name = current_setting('application_name') AND query ~ '^(UN)?LISTEN'`).Scan(&pids))
	return pids
}

// The relay that opened the connection stops. The others go on, until the last one closes it.
func TestListenConn_IsShared(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	first := b.listen(t)
	sessions := b.listeningSessions(t)
	require.Len(t, sessions, 1)
	second, third := b.listen(t), b.listen(t)

	first.requireNotified(t)
	first.stop()
	require.NoError(t, Notify(t.Context(), b.env.db.pool, ChannelOf(first.cfg.Schema), ""))
	second.requireNotified(t)

	require.Empty(t, third.written, "another schema's notification wakes no relay")
	require.Equal(t, sessions, b.listeningSessions(t))
	second.stop()
	third.stop()
	testkit.Await(t, "the end of the session", func() bool { return len(b.listeningSessions(t)) == 0 })
	b.listen(t).requireNotified(t)
}

func TestListenConn_WakesAllRelaysOfASchema(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	first := b.listen(t)
	second := listenAs(t, *b.env, first.cfg.Schema)
	testkit.Await(t, "a notified relay", func() bool {
		first.requireNotified(t)
		return len(second.written) > 0
	})

	second.stop()

	for range 3 { // The first may be left over from the wait.
		first.requireNotified(t)
	}
}

func TestListenConn_Reconnects(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	tenants := []*tenant{b.listen(t), b.listen(t)}

	_, err := b.db.Pool.Exec(t.Context(), `SELECT pg_terminate_backend($1)`, b.listeningSessions(t)[0])

	require.NoError(t, err)
	for _, n := range tenants {
		n.awaitWake(t) // for the notifications that it has missed
		n.requireNotified(t)
		testkit.Await(t, "a log line", func() bool { return n.logged.Has("relay lost its LISTEN connection") })
	}
}

// After a failover, one relay still runs for the former primary. A relay that has started over
// must not join its connection, which would never listen to the new primary.
func TestListenConn_BelongsToOneServer(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	formerPrimary := *b.env.db.server
	formerPrimary.Started = formerPrimary.Started.Add(-time.Hour)
	late := listenAs(t, *b.on(formerPrimary), rand.Text())
	testkit.Await(t, "a refused server", func() bool { return late.logged.Has("another server is the primary") })

	b.listen(t).requireNotified(t)
}

// The program's own OnNotification takes all notifications, and pgx then returns nil for each.
func TestListenConn_PoolHandlesItsNotifications(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	config := b.db.Pool.Config()
	config.ConnConfig.OnNotification = func(*pgconn.PgConn, *pgconn.Notification) {}
	pool, err := pgxpool.NewWithConfig(t.Context(), config)
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	run := *b.env
	run.db.pool = primary.Watch(pool)

	n := listenAs(t, run, rand.Text())

	testkit.Await(t, "a relay that polls", func() bool { return n.logged.Has("relay is polling") })
}
