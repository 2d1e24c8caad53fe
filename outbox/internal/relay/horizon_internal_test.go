package relay

import (
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/outbox/internal/lease"
	"github.com/semel-go/semel/outbox/internal/position"
)

// A writer draws a seq while the locks are listed, so the list may lack it. If the horizon had
// that seq, the reader would not return to the event, and its successor would overtake it.
func TestHorizon_OmitsASeqDrawnMeanwhile(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name, prepare string
		want          int64
	}{
		{name: "New", prepare: `SELECT`, want: 0},
		{name: "Restarted", prepare: `ALTER SEQUENCE outbox_seq_seq RESTART WITH 100`, want: 99},
		{name: "Used", prepare: `SELECT setval('outbox_seq_seq', 100)`, want: 100},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			_, err := b.db.Pool.Exec(t.Context(), tt.prepare)
			require.NoError(t, err)
			const drawingLocks = `(SELECT * FROM pg_locks WHERE (SELECT nextval('outbox_seq_seq')) > 0)`
			horizon := strings.Replace(b.sql("horizon"), "pg_catalog.pg_locks", drawingLocks, 1)

			var last, drawn int64
			require.NoError(t, b.db.Pool.QueryRow(t.Context(), horizon, b.db.Schema).Scan(&last, nil))

			require.Equal(t, tt.want, last)
			require.NoError(t, b.db.Pool.QueryRow(t.Context(), `SELECT pg_sequence_last_value('outbox_seq_seq')`).Scan(&drawn))
			require.Equal(t, tt.want+1, drawn, "no seq was drawn meanwhile")
		})
	}
}

// COMMIT PREPARED shows the rows while the locks are still listed unchanged. If that writer
// counted as open, the reader would accept its second event without returning to its first.
func TestHorizon_PreparedWriterEndsBeforeItsLocks(t *testing.T) {
	t.Parallel()

	b := setup(t)
	writer, err := b.db.Pool.Begin(t.Context())
	require.NoError(t, err)
	defer writer.Rollback(t.Context()) //nolint:errcheck // it has committed, unless the test fails
	writeToShard(t, writer, 0)
	_, err = b.db.Pool.Exec(t.Context(), `CREATE TABLE prepared_locks AS TABLE pg_locks; UPDATE prepared_locks SET pid = NULL`)
	require.NoError(t, err)
	horizon := strings.ReplaceAll(b.sql("horizon"), "pg_catalog.pg_locks", "prepared_locks")
	openWriters := func() (writers []string) {
		require.NoError(t, b.db.Pool.QueryRow(t.Context(), horizon, b.db.Schema).Scan(nil, &writers))
		return writers
	}
	require.Len(t, openWriters(), 1)

	require.NoError(t, writer.Commit(t.Context()))

	require.Empty(t, openWriters())
}

// With an open writer, the horizon moves after the read of the first span. The second span must
// not carry their cursor past the events that the first has got since.
func TestHorizon_MovesBetweenSpans(t *testing.T) {
	t.Parallel()

	const firstSpan, notOwned, secondSpan = 0, 4, 8
	for name, sparse := range map[string]bool{"Read": false, "Scan": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			b.hold(lease.Grant{Lease: secondSpan, Epoch: owned.Epoch}, time.Hour)
			orders := b.state.streams.of("order")
			orders.running = true // The events stay in the queue.
			open, err := b.db.Pool.Begin(t.Context())
			require.NoError(t, err)
			defer open.Rollback(t.Context()) //nolint:errcheck // it only stays open
			writeToShard(t, open, notOwned)
			commit := func(shards ...int) {
				tx, err := b.db.Pool.Begin(t.Context())
				require.NoError(t, err)
				for _, shard := range shards {
					writeToShard(t, tx, shard)
				}
				require.NoError(t, tx.Commit(t.Context()))
			}
			poll := func(afterRefresh ...int) {
				require.NoError(t, b.reader.refreshHorizon(t.Context()))
				commit(afterRefresh...)
				b.reader.paceOf(position.Cursor{}).sparse = sparse
				_, err := b.reader.readTable(t.Context(), b.reader.plan(true)) // This plan starts no sweep.
				require.NoError(t, err)
			}

			commit(firstSpan) // seq 2
			poll()
			commit(firstSpan)           // seq 3
			poll(firstSpan, secondSpan) // seqs 4 and 5
			commit(firstSpan)           // seq 6
			poll()

			queued := map[lease.ID][]int64{}
			for _, e := range orders.queue {
				queued[e.grant.Lease] = append(queued[e.grant.Lease], e.seq)
			}
			require.Equal(t, map[lease.ID][]int64{firstSpan: {2, 3, 4, 6}, secondSpan: {5}}, queued)
		})
	}
}

// writeToShard writes an event of the shard's first aggregate.
func writeToShard(t *testing.T, tx pgx.Tx, shard int) {
	t.Helper()
	_, err := tx.Exec(t.Context(), `
		INSERT INTO outbox (id, aggregatetype, aggregateid, type)
		SELECT gen_random_uuid(), 'order', n::text, 'OrderPaid'
		FROM generate_series(1, 10000) AS n WHERE shard('order', n::text) = $1 LIMIT 1`, shard)
	require.NoError(t, err)
}
