package relay

import (
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/services"
)

// A lease is lost and reacquired, so one batch has confirmations from two
// epochs. Only those of the current epoch are recorded.
func TestMark_TwoEpochsOfALease(t *testing.T) {
	t.Parallel()

	for _, deletes := range []bool{false, true} {
		b := setup(t)
		b.cfg.Delete = deletes
		events := b.insertEvents(t, 4)
		events[1].grant, events[3].grant = owned, owned

		_, err := b.recorder.markPublished(t.Context(), events)

		require.NoError(t, err)
		var left []int64
		require.NoError(t, b.db.Pool.QueryRow(t.Context(), `SELECT array_agg(seq ORDER BY seq) FROM outbox WHERE published_at IS NULL`).Scan(&left))
		require.Equal(t, []int64{events[0].seq, events[2].seq}, left)
		require.EqualValues(t, 2, b.counters.stale.Load())
	}
}

// The results of one epoch are recorded, and a row of the other epoch is
// locked. No result is recorded twice.
func TestRecord_TwoEpochsAndALock(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	events := b.insertEvents(t, 2)
	events[1].grant = owned
	operator, err := b.db.Pool.Begin(t.Context())
	require.NoError(t, err)
	_, err = operator.Exec(t.Context(), `SELECT FROM outbox WHERE seq = $1 FOR UPDATE`, events[1].seq)
	require.NoError(t, err)

	err = b.recorder.record(t.Context(), []result{{event: events[0]}, {event: events[1]}})

	require.NoError(t, operator.Rollback(t.Context()))
	require.ErrorContains(t, err, "has locked 1 event:")
	require.EqualValues(t, 1, b.counters.stale.Load())
	require.Equal(t, events[:1], b.state.memory.finished)
	require.NoError(t, b.recorder.record(t.Context(), []result{{event: events[1]}}))
	require.EqualValues(t, 1, b.counters.stale.Load())
}

// insertEvents returns events of lease 0 that were read under the former grant.
func (b *testBundle) insertEvents(t *testing.T, n int) []*event {
	t.Helper()
	rows, err := b.db.Pool.Query(t.Context(), `
		INSERT INTO outbox (id, aggregatetype, aggregateid, type)
		SELECT gen_random_uuid(), 'order', n::text, 'OrderPaid'
		FROM generate_series(1, 10000) AS n WHERE shard('order', n::text) < 4 LIMIT $1
		RETURNING id, seq`, n)
	require.NoError(t, err)
	events, err := pgx.CollectRows(rows, func(row pgx.CollectableRow) (*event, error) {
		e := orderEvent("", 0, former)
		return e, row.Scan(&e.id, &e.seq)
	})
	require.NoError(t, err)
	require.Len(t, events, n)
	return events
}
