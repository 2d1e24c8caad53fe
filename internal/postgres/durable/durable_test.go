package durable_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/postgres/durable"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/pgserver"
	"github.com/semel-go/semel/internal/testkit/services"
)

const deadline = time.Minute

// testBundle is a private server whose standby never comes.
type testBundle struct {
	server *pgserver.Server

	// pool has turned off both the wait for the standby and its warning. It receives
	// values as text, and times in a style that pgx cannot read.
	pool *pgxpool.Pool
}

func setup(t *testing.T) *testBundle {
	t.Helper()
	server := pgserver.New(t, "synchronous_standby_names = 'absent'\nwal_level = logical")
	cfg, err := pgxpool.ParseConfig(server.URL())
	require.NoError(t, err)
	cfg.ConnConfig.RuntimeParams["synchronous_commit"] = "local"
	cfg.ConnConfig.RuntimeParams["client_min_messages"] = "error"
	cfg.ConnConfig.RuntimeParams["DateStyle"] = "German"
	cfg.ConnConfig.DefaultQueryExecMode = pgx.QueryExecModeExec
	pool, err := pgxpool.NewWithConfig(t.Context(), cfg)
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	return &testBundle{server: server, pool: pool}
}

func (b *testBundle) exec(t *testing.T, sql string) {
	t.Helper()
	_, err := b.pool.Exec(t.Context(), sql)
	require.NoError(t, err)
}

func (b *testBundle) read(t *testing.T) (server durable.Server) {
	t.Helper()
	batch := &pgx.Batch{}
	durable.Queue(batch, &server)
	require.NoError(t, b.pool.SendBatch(t.Context(), batch).Close())
	return server
}

func (b *testBundle) awaitWaiting(t *testing.T, want int) {
	t.Helper()
	testkit.Await(t, fmt.Sprintf("%d commits that wait for the standby", want), func() bool {
		var waiting int
		err := b.pool.QueryRow(t.Context(), `SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'SyncRep'`).Scan(&waiting)
		return err == nil && waiting == want
	})
}

// beginWait calls Wait in the background, and returns once its commit waits for the standby.
func (b *testBundle) beginWait(ctx context.Context, t *testing.T) <-chan error {
	t.Helper()
	result, read := make(chan error, 1), b.read(t)
	go func() { result <- durable.NewBarrier(b.pool, time.Hour).Wait(ctx, read) }()
	b.awaitWaiting(t, 1)
	return result
}

// The steps share one server, because each would take a second to start its own.
func TestBarrier(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	b.exec(t, `CREATE PUBLICATION of_another_tool`)
	b.exec(t, `SELECT pg_create_logical_replication_slot('of_another_tool', 'pgoutput')`)

	// A cancelled wait is a success with a warning.
	result := b.beginWait(t.Context(), t)
	b.exec(t, `SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE wait_event = 'SyncRep'`)
	require.ErrorIs(t, <-result, durable.ErrCancelled)

	result = b.beginWait(t.Context(), t)
	b.exec(t, `SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE wait_event = 'SyncRep'`)
	require.Error(t, <-result)
	b.awaitWaiting(t, 0)

	// A caller that gives up leaves no backend behind.
	ctx, cancel := context.WithCancel(t.Context())
	result = b.beginWait(ctx, t)
	cancel()
	err := <-result
	require.ErrorIs(t, err, context.Canceled)
	require.False(t, pgconn.SafeToRetry(err))
	b.awaitWaiting(t, 0)

	// A commit on one server proves nothing about a read on another.
	elsewhere := b.read(t)
	elsewhere.Started = elsewhere.Started.Add(time.Microsecond)
	require.ErrorIs(t, durable.NewBarrier(b.pool, deadline).Wait(t.Context(), elsewhere), durable.ErrOtherServer)

	// An operator gives up the standby. The wait ends, and later reads need no connection.
	result = b.beginWait(t.Context(), t)
	b.exec(t, `ALTER SYSTEM SET synchronous_standby_names = ''`)
	b.exec(t, `SELECT pg_reload_conf()`)
	require.NoError(t, <-result)
	testkit.Await(t, "a server without a standby", func() bool { return !b.read(t).Standby })
	require.NoError(t, durable.NewBarrier(nil, deadline).Wait(t.Context(), b.read(t)))

	// A reader of the log has received none of those commits' messages.
	var messages int
	require.NoError(t, b.pool.QueryRow(t.Context(), `
		SELECT count(*)
		FROM pg_logical_slot_peek_binary_changes('of_another_tool', NULL, NULL, 'proto_version', '1', 'publication_names', 'of_another_tool', 'messages', 'true')
		WHERE get_byte(data, 0) = ascii('M')`).Scan(&messages))
	require.Zero(t, messages)
}

func TestCommit_Refused(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	b.exec(t, `CREATE TABLE orders (id int UNIQUE DEFERRABLE INITIALLY DEFERRED)`)
	conn, err := b.pool.Acquire(t.Context())
	require.NoError(t, err)
	defer conn.Release()
	pg := conn.Conn().PgConn()

	_, err = conn.Exec(t.Context(), `BEGIN; SELECT 1/0`)
	require.Error(t, err)
	require.ErrorIs(t, durable.Commit(t.Context(), pg), pgx.ErrTxCommitRollback)

	_, err = conn.Exec(t.Context(), `BEGIN; INSERT INTO orders VALUES (1), (1)`)
	require.NoError(t, err)
	var violation *pgconn.PgError
	require.ErrorAs(t, durable.Commit(t.Context(), pg), &violation)
	require.Equal(t, "23505", violation.Code)

	require.NoError(t, conn.Ping(t.Context()), "the connection still works")
}
