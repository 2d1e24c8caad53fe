package stored

import (
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/pgserver"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/schema"
)

// A writing transaction has been open since before one key got thousands of rows and timers. A poll must not read
// that backlog again and again, and must still find the rows of other long transactions, in order, when they commit.
// The subtests share a private server and its polls, so they run in order.
func TestPolls_BesideALongWriter(t *testing.T) {
	t.Parallel()
	services.Slow(t)
	services.Postgres(t)

	const backlog, hot, other = 5000, 7, 8
	ctx, owner := t.Context(), NewOwner()
	pool, err := pgxpool.New(ctx, pgserver.New(t, "fsync = off\nautovacuum = off").URL()+"&search_path=semel&pool_max_conns=5")
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	_, err = schema.Up(ctx, pool, "semel", 0)
	require.NoError(t, err)

	db, table, key := &countingDB{Pool: pool, indexes: `%\_consumer\_id\_%`}, New("semel", time.Minute).Of(1), &CrowdedKey{}
	exec := func(t *testing.T, on DB, sql string, args ...any) {
		t.Helper()
		_, err := on.Exec(ctx, sql, args...)
		require.NoError(t, err)
	}
	beginWriter := func(t *testing.T) pgx.Tx {
		t.Helper()
		tx, err := pool.Begin(ctx)
		require.NoError(t, err)
		t.Cleanup(func() { _ = tx.Rollback(ctx) }) // if ctx has ended, this closes the connection
		exec(t, tx, `SELECT pg_current_xact_id()`)
		return tx
	}
	store := func(t *testing.T, on DB, hash int64, id string, n int) {
		t.Helper()
		exec(t, on, `INSERT INTO inbox_messages (consumer_id, message_id, message_text, key_hash, ready_at)
			SELECT 1, gen_random_uuid(), $1, $2, clock_timestamp() FROM pg_current_xact_id(), generate_series(1, $3)`, id, hash, n)
	}
	// take polls for n rows and for room rows of the crowded key, while no read from the start is due.
	take := func(t *testing.T, n, room int) (ids []string) {
		t.Helper()
		key.Room, table.cursors.rows.nextFullRead = room, time.Now().Add(time.Hour)
		taken, _, err := table.Take(ctx, db, owner, Terms{First: time.Hour, Full: time.Hour}, n, 1<<20, CrowdedKeys{hot: key})
		require.NoError(t, err)
		for _, row := range taken {
			ids = append(ids, row.Content.Message().ID)
		}
		return ids
	}
	moveTimers := func(t *testing.T) time.Duration {
		t.Helper()
		table.cursors.timers.nextFullRead = time.Now().Add(time.Hour)
		due, err := table.MoveDueTimers(ctx, db, 10, false, CrowdedKeys{hot: key})
		require.NoError(t, err)
		return due
	}
	// outlast calls poll until the open transactions count as long. It makes them older instead of waiting.
	outlast := func(t *testing.T, c *cursor, poll func()) {
		t.Helper()
		for i := range 12 {
			exec(t, pool, `SELECT pg_current_xact_id()`) // other transactions end meanwhile
			poll()
			if i < 5 && c.candidate.next > 0 {
				c.candidate.at = c.candidate.at.Add(-time.Second)
			}
		}
	}

	beginWriter(t)
	store(t, pool, hot, "hot", 2*backlog)

	t.Run("Flat", func(t *testing.T) {
		take(t, 10, backlog)
		outlast(t, &table.cursors.rows, func() { take(t, 10, 1) })

		db.entries = 0
		store(t, pool, other, "other", 1)
		require.Equal(t, []string{"other", "hot", "hot"}, take(t, 10, 2))
		require.Less(t, db.entries, 50)

		take(t, 10, backlog)
		require.True(t, key.IsDrained)
	})
	t.Run("LateCommit", func(t *testing.T) {
		tx := beginWriter(t)
		store(t, tx, hot, "late", 3)
		store(t, tx, other, "late other", 3)
		store(t, pool, hot, "early", 12)
		outlast(t, &table.cursors.rows, func() { require.Equal(t, []string{"early"}, take(t, 1, 1)) })
		store(t, tx, hot, "next", 1)
		store(t, tx, other, "next other", 1)
		require.NoError(t, tx.Commit(ctx))

		for range 3 {
			require.Equal(t, []string{"late other", "late"}, take(t, 1, 1))
		}
		require.Equal(t, []string{"next other", "next"}, take(t, 1, 1))
	})
	t.Run("Timers", func(t *testing.T) {
		const setTimers = `INSERT INTO timers (consumer_id, message_id, message_text, key_hash, key_lock, due_at)
			SELECT 1, gen_random_uuid(), $1, $2::bigint, $2, clock_timestamp() FROM generate_series(1, $3)`
		tx := beginWriter(t)
		exec(t, tx, setTimers, "late timer", other, 1)
		exec(t, pool, setTimers, "hot", hot, backlog)
		outlast(t, &table.cursors.timers, func() { moveTimers(t) })

		db.entries = 0
		moveTimers(t)
		require.Less(t, db.entries, backlog/2)

		require.NoError(t, tx.Commit(ctx))
		require.Zero(t, moveTimers(t))
		moveTimers(t)
		require.Equal(t, []string{"late timer"}, take(t, 10, 0))
	})
}
