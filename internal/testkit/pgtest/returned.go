package pgtest

import (
	"context"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"
)

// returnTimeout lets a goroutine that briefly outlives its test release its
// connection. The pool also counts a broken connection until it is closed, for
// which pgx allows 15 seconds. The inbox's default timeouts of 30 seconds must not
// fit, because their expiry would hide a leak.
const returnTimeout = 20 * time.Second

// requireReturned fails the test unless all connections are released and
// usable, and closes the pool. After a leak the pool stays open, because Close
// would block forever.
func requireReturned(tb testing.TB, pool *pgxpool.Pool) {
	tb.Helper()
	require.Eventually(tb, func() bool { return pool.Stat().AcquiredConns() == 0 },
		returnTimeout, time.Millisecond, "connections were not returned to the pool")
	defer pool.Close()

	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	conns := pool.AcquireAllIdle(ctx)
	var pids []uint32
	for _, conn := range conns {
		defer conn.Release()
		pids = append(pids, conn.Conn().PgConn().PID())
	}
	for _, conn := range conns {
		var answer int
		require.NoError(tb, conn.QueryRow(ctx, `SELECT 55`).Scan(&answer), "use a connection after the test")
		require.Equal(tb, 55, answer, "a connection returns the result of another query")
	}
	if len(conns) > 0 { // one session asks for all, because the first use of pg_locks is slow
		var locks int
		require.NoError(tb, conns[0].QueryRow(ctx, `SELECT count(*) FROM pg_locks WHERE pid = ANY ($1) AND locktype = 'advisory'`, pids).Scan(&locks))
		require.Zero(tb, locks, "a connection still holds advisory locks")
	}
}
