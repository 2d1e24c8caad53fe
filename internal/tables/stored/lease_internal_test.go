package stored

import (
	"math"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/services"
)

func TestDuration(t *testing.T) {
	t.Parallel()

	const day = 24 * time.Hour
	for _, tt := range []struct {
		days   int32
		micros int64
		want   time.Duration
	}{
		{0, 0, 0},
		{1, -1, day - time.Microsecond},
		{-400, 5, -400*day + 5*time.Microsecond},
		{106_000, 86_399_999_999, 106_001*day - time.Microsecond},
		{-106_000, -86_399_999_999, -106_001*day + time.Microsecond},
		{106_752, 0, math.MaxInt64}, // 292 years
		{-106_752, 0, -math.MaxInt64},
		{2_912_000, 1, math.MaxInt64}, // the year 9999
		{math.MaxInt32, 0, math.MaxInt64},
		{math.MinInt32, 0, -math.MaxInt64},
	} {
		require.Equal(t, tt.want, duration(pgtype.Interval{Days: tt.days, Microseconds: tt.micros, Valid: true}), tt)
	}
}

// An operator has delayed a message beyond the longest duration.
func TestTake_DueInThousandsOfYears(t *testing.T) {
	t.Parallel()

	db := pgtest.New(t)
	table := New(db.Schema, time.Minute).Of(1)
	for _, until := range []string{"9999-12-31", "20000-01-01", "294276-12-31", "2500-01-01"} {
		_, err := db.Pool.Exec(t.Context(), `INSERT INTO inbox_messages (consumer_id, message_id, ready_at) VALUES ($1, gen_random_uuid(), $2::text::timestamptz)`, table.consumer, until)
		require.NoError(t, err)

		taken, due, err := table.Take(t.Context(), db.Pool, NewOwner(), Terms{First: time.Minute, Full: time.Minute}, 10, 1<<20, nil)
		require.NoError(t, err)
		require.Empty(t, taken)
		require.Equal(t, time.Duration(math.MaxInt64), due, until)
		_, err = db.Pool.Exec(t.Context(), `DELETE FROM inbox_messages`)
		require.NoError(t, err)
	}
}

// The rows became ready in the reverse of that order.
func TestTake_InTheOrderStored(t *testing.T) {
	t.Parallel()

	db := pgtest.New(t)
	_, err := db.Pool.Exec(t.Context(), `
		INSERT INTO inbox_messages (consumer_id, message_id, ready_at)
		SELECT 1, gen_random_uuid(), now() - n * interval '1 second' FROM generate_series(1, 5) AS n`)
	require.NoError(t, err)

	taken, _, err := New(db.Schema, time.Minute).Of(1).Take(t.Context(), db.Pool, NewOwner(), Terms{First: time.Minute, Full: time.Minute}, 10, 1<<20, nil)

	require.NoError(t, err)
	require.Len(t, taken, 5)
	for i := range taken[1:] {
		require.Less(t, taken[i].Seq, taken[i+1].Seq)
	}
}

// A message has reached its route, and must then return behind an earlier row of its key. Its row gets the
// mark, because another process may take it next.
func TestPutBehind_WritesTheRoutedMark(t *testing.T) {
	t.Parallel()

	db := pgtest.New(t)
	table := New(db.Schema, time.Minute).Of(1)
	_, err := db.Pool.Exec(t.Context(), `
		INSERT INTO inbox_messages (consumer_id, message_id, key_hash, ready_at)
		VALUES (1, gen_random_uuid(), 7, now() + interval '1 day'), (1, gen_random_uuid(), 7, now())`)
	require.NoError(t, err)
	taken, _, err := table.Take(t.Context(), db.Pool, NewOwner(), Terms{First: time.Minute, Full: time.Minute}, 10, 1<<20, nil)
	require.NoError(t, err)
	require.Len(t, taken, 1)
	taken[0].MarkRouted()

	b := &pgx.Batch{}
	table.QueuePutBehind(b, taken[0], new(bool))
	require.NoError(t, db.Pool.SendBatch(t.Context(), b).Close())

	var routed bool
	require.NoError(t, db.Pool.QueryRow(t.Context(), `SELECT routed IS TRUE FROM inbox_messages WHERE ready_at IS NULL`).Scan(&routed))
	require.True(t, routed)
}

// An operator has partitioned the inbox by consumer. The first rows of two partitions have the same ctid.
func TestTake_Partitioned(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	db := pgtest.New(t)
	_, err := db.Pool.Exec(t.Context(), `
		ALTER TABLE inbox_messages RENAME TO plain;
		CREATE TABLE inbox_messages (LIKE plain INCLUDING DEFAULTS) PARTITION BY LIST (consumer_id);
		CREATE TABLE ours PARTITION OF inbox_messages FOR VALUES IN (1);
		CREATE TABLE theirs PARTITION OF inbox_messages FOR VALUES IN (2);
		INSERT INTO inbox_messages (seq, consumer_id, message_id, ready_at)
		SELECT n, n, gen_random_uuid(), now() FROM generate_series(1, 2) AS n`)
	require.NoError(t, err)

	taken, _, err := New(db.Schema, time.Minute).Of(1).Take(t.Context(), db.Pool, NewOwner(), Terms{First: time.Minute, Full: time.Minute}, 10, 1<<20, nil)

	require.NoError(t, err)
	require.Len(t, taken, 1)
}
