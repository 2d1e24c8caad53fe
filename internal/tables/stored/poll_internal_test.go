package stored

import (
	"context"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/pgserver"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/schema"
)

// countingDB counts the entries that batches read from the indexes whose names match a pattern.
type countingDB struct {
	*pgxpool.Pool
	indexes string
	entries int
}

// SendBatch counts inside the batch's transaction, because the server resets its counts between two.
func (db *countingDB) SendBatch(ctx context.Context, b *pgx.Batch) pgx.BatchResults {
	counted := &pgx.Batch{}
	count := func(sign int) {
		counted.Queue(`SELECT sum(pg_stat_get_xact_tuples_returned(oid))::int FROM pg_class WHERE relname LIKE $1`, db.indexes).QueryRow(func(row pgx.Row) error {
			var n int
			err := row.Scan(&n)
			db.entries += sign * n
			return err
		})
	}
	last := b.Len() - 1
	counted.QueuedQueries = append(counted.QueuedQueries, b.QueuedQueries[0])
	count(-1)
	counted.QueuedQueries = append(counted.QueuedQueries, b.QueuedQueries[1:last]...)
	count(1)
	counted.QueuedQueries = append(counted.QueuedQueries, b.QueuedQueries[last])
	return db.Pool.SendBatch(ctx, counted)
}

// A dump keeps a snapshot open while messages and timers pass. Each poll walked the index
// entries of all that had left, so a message cost ten times as much after a million.
// The subtests share a private server and its polls, so they run in order.
func TestPolls_UnderAnOpenSnapshot(t *testing.T) {
	t.Parallel()
	services.Slow(t)
	services.Postgres(t)

	const passed = 5000
	ctx, owner := t.Context(), NewOwner()
	pool, err := pgxpool.New(ctx, pgserver.New(t, "fsync = off\nautovacuum = off").URL()+"&search_path=semel")
	require.NoError(t, err)
	defer pool.Close()
	_, err = schema.Up(ctx, pool, "semel", 0)
	require.NoError(t, err)
	snapshot, err := pool.BeginTx(ctx, pgx.TxOptions{IsoLevel: pgx.RepeatableRead, AccessMode: pgx.ReadOnly})
	require.NoError(t, err)
	defer func() { require.NoError(t, snapshot.Rollback(ctx)) }()

	db, table := &countingDB{Pool: pool, indexes: `%\_at\_idx`}, New("semel", time.Minute).Of(1)
	exec := func(t *testing.T, on DB, sql string, args ...any) {
		t.Helper()
		_, err := on.Exec(ctx, sql, args...)
		require.NoError(t, err)
	}
	store := func(t *testing.T, on DB, id string) {
		t.Helper()
		exec(t, on, `SELECT pg_current_xact_id()`) // as the claim does
		exec(t, on, `INSERT INTO inbox_messages (consumer_id, message_id, message_text, ready_at) VALUES (1, message_id($1), $1, clock_timestamp())`, id)
	}
	// take polls so many times, and returns the taken rows with their ids. No read from the start is due.
	take := func(t *testing.T, times int) (rows []*Row, ids []string) {
		t.Helper()
		for range times {
			table.cursors.rows.nextFullRead, table.cursors.timers.nextFullRead = time.Now().Add(time.Hour), time.Now().Add(time.Hour)
			_, err := table.MoveDueTimers(ctx, db, 10, false, nil)
			require.NoError(t, err)
			taken, _, err := table.Take(ctx, db, owner, Terms{First: time.Hour, Full: time.Hour}, 10, 1<<20, nil)
			require.NoError(t, err)
			for _, row := range taken {
				rows, ids = append(rows, row), append(ids, row.Content.Message().ID)
			}
		}
		return rows, ids
	}
	requireTaken := func(t *testing.T, want ...string) {
		t.Helper()
		_, ids := take(t, 1)
		require.Equal(t, want, ids)
	}

	exec(t, snapshot, `SELECT FROM consumers`)
	exec(t, pool, `INSERT INTO inbox_messages (consumer_id, message_id, ready_at) SELECT 1, gen_random_uuid(), now() FROM generate_series(1, $1)`, passed)
	exec(t, pool, `UPDATE inbox_messages SET ready_at = now() + interval '1 hour'; DELETE FROM inbox_messages`)
	exec(t, pool, `INSERT INTO timers (consumer_id, message_id, message_text, due_at)
		SELECT 1, gen_random_uuid(), n, now() + n % 2 * interval '1 hour' FROM generate_series(1, $1) AS n`, passed)
	exec(t, pool, `DELETE FROM timers`)

	t.Run("Flat", func(t *testing.T) {
		take(t, 2)
		require.Greater(t, db.entries, 3*passed, "the first polls read from the start")
		require.NotZero(t, table.cursors.rows.fullReadDelay)
		require.NotZero(t, table.cursors.timers.fullReadDelay)

		db.entries = 0
		store(t, pool, "message")
		exec(t, pool, `INSERT INTO timers (consumer_id, message_id, message_text, due_at) VALUES (1, gen_random_uuid(), 'timer', now())`)
		_, ids := take(t, 3)
		require.Equal(t, []string{"message", "timer"}, ids)
		require.Less(t, db.entries, 50)
	})
	t.Run("LateCommit", func(t *testing.T) {
		require.NoError(t, pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error {
			store(t, tx, "late")
			exec(t, tx, `INSERT INTO timers (consumer_id, message_id, message_text, due_at) VALUES (1, gen_random_uuid(), 'late timer', clock_timestamp())`)
			store(t, pool, "early")
			_, ids := take(t, 4)
			require.Equal(t, []string{"early"}, ids)
			return nil
		}))
		requireTaken(t, "late", "late timer")
	})
	t.Run("LeftByAFullPoll", func(t *testing.T) {
		store(t, pool, "left")
		for range 3 {
			_, _, err := table.Take(ctx, db, owner, Terms{First: time.Hour, Full: time.Hour}, 0, 1, nil)
			require.NoError(t, err)
		}
		requireTaken(t, "left")
	})
	t.Run("Released", func(t *testing.T) {
		store(t, pool, "released")
		rows, _ := take(t, 4)
		require.NoError(t, table.Release(ctx, pool, owner, rows[0]))
		requireTaken(t, "released")
	})
	t.Run("Resumed", func(t *testing.T) {
		exec(t, pool, `INSERT INTO inbox_messages (consumer_id, message_id, message_text, key_hash) VALUES (1, gen_random_uuid(), 'stuck', 1)`)
		take(t, 3)
		_, err := table.ReadyStuck(ctx, pool, &KeyScan{})
		require.NoError(t, err)
		requireTaken(t, "stuck")
	})
	t.Run("DatedBackElsewhere", func(t *testing.T) {
		exec(t, pool, `UPDATE inbox_messages SET ready_at = now() - interval '1 day' WHERE message_text = 'message'`)
		exec(t, pool, `INSERT INTO timers (consumer_id, message_id, message_text, due_at) VALUES (1, gen_random_uuid(), 'overdue', now() - interval '1 hour')`)
		table.cursors.timers.nextFullRead = time.Now()
		_, err := table.MoveDueTimers(ctx, db, 10, false, nil)
		require.NoError(t, err)
		requireTaken(t, "overdue")

		table.cursors.rows.nextFullRead = time.Now()
		rows, _, err := table.Take(ctx, db, owner, Terms{First: time.Hour, Full: time.Hour}, 10, 1<<20, nil)
		require.NoError(t, err)
		require.Len(t, rows, 1)
	})
	t.Run("OtherServer", func(t *testing.T) {
		take(t, 2)
		exec(t, pool, `UPDATE inbox_messages SET ready_at = now() - interval '1 day' WHERE message_text = 'message'`)
		store(t, pool, "behind the gap")
		exec(t, pool, `VACUUM FULL processed_messages`) // changes the server's identity
		requireTaken(t)
		requireTaken(t, "message", "behind the gap")
	})
}
