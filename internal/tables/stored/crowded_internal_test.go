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

// A crowded key has thousands of rows, and a dump keeps the index entries of those that have left. A poll may
// read neither again and again, and must still find each row of the key in its order.
// The server is private, because any open writer holds the polls back. The subtests run in order.
func TestCrowdedKey_Polls(t *testing.T) {
	t.Parallel()
	services.Slow(t)
	services.Postgres(t)

	const backlog, hot = 5000, 7
	ctx, owner := t.Context(), NewOwner()
	pool, err := pgxpool.New(ctx, pgserver.New(t, "fsync = off\nautovacuum = off").URL()+"&search_path=semel")
	require.NoError(t, err)
	defer pool.Close()
	_, err = schema.Up(ctx, pool, "semel", 0)
	require.NoError(t, err)
	snapshot, err := pool.BeginTx(ctx, pgx.TxOptions{IsoLevel: pgx.RepeatableRead, AccessMode: pgx.ReadOnly})
	require.NoError(t, err)
	defer func() { require.NoError(t, snapshot.Rollback(ctx)) }()

	db, table, key := &countingDB{Pool: pool, indexes: `inbox\_messages\_consumer\_id\_%`}, New("semel", time.Minute).Of(1), &CrowdedKey{}
	store := func(t *testing.T, on DB, hash int64, id string, n int) {
		t.Helper()
		_, err := on.Exec(ctx, `INSERT INTO inbox_messages (consumer_id, message_id, message_text, key_hash, ready_at)
			SELECT 1, gen_random_uuid(), $1, $2, clock_timestamp() FROM pg_current_xact_id(), generate_series(1, $3)`, id, hash, n)
		require.NoError(t, err)
	}
	// take polls so many times, while no read from the start is due.
	take := func(t *testing.T, times, room int) (ids []string) {
		t.Helper()
		for range times {
			key.Room, table.cursors.rows.nextFullRead = room, time.Now().Add(time.Hour)
			taken, _, err := table.Take(ctx, db, owner, Terms{First: time.Hour, Full: time.Hour}, 10, 1<<20, CrowdedKeys{hot: key})
			require.NoError(t, err)
			for _, row := range taken {
				ids = append(ids, row.Content.Message().ID)
			}
		}
		return ids
	}
	_, err = snapshot.Exec(ctx, `SELECT FROM consumers`)
	require.NoError(t, err)
	store(t, pool, hot, "gone", backlog)
	_, err = pool.Exec(ctx, `DELETE FROM inbox_messages`)
	require.NoError(t, err)
	store(t, pool, hot, "hot", backlog)

	t.Run("Flat", func(t *testing.T) {
		take(t, 4, 2)
		require.Greater(t, db.entries, 3*backlog, "the first polls read from the start")

		db.entries = 0
		store(t, pool, hot+1, "other", 1)
		require.Equal(t, []string{"other", "hot", "hot"}, take(t, 1, 2))
		require.False(t, key.IsDrained)
		require.Less(t, db.entries, 50)

		take(t, 1, backlog)
		require.True(t, key.IsDrained)
	})
	t.Run("LateCommit", func(t *testing.T) {
		require.NoError(t, pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error {
			store(t, tx, hot, "late", 1)
			store(t, pool, hot, "early", 4)
			require.Len(t, take(t, 4, 1), 4)
			return nil
		}))
		store(t, pool, hot, "next", 1)
		require.Equal(t, []string{"late", "next"}, take(t, 2, 1))
	})
	t.Run("RetryIsDue", func(t *testing.T) {
		_, err := pool.Exec(ctx, `UPDATE inbox_messages SET ready_at = now(), lease_owner = NULL, message_text = 'retry'
			WHERE seq = (SELECT min(seq) FROM inbox_messages)`)
		require.NoError(t, err)

		table.cursors.rows.floor = time.Time{} // the next read is one from the start, and the key has no room in it
		require.Empty(t, take(t, 1, 0))
		require.Equal(t, []string{"retry"}, take(t, 1, 1))
	})
}
