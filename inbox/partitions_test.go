package inbox_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/operator/doctor"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
)

// partitionByHash replaces processed_messages with an empty table of four partitions.
func (b *testBundle) partitionByHash(t *testing.T) {
	t.Helper()
	b.Exec(t, `CREATE TABLE hashed (LIKE processed_messages INCLUDING ALL) PARTITION BY HASH (message_id);
		DROP TABLE processed_messages CASCADE;
		ALTER TABLE hashed RENAME TO processed_messages`)
	for n := range 4 {
		b.Exec(t, fmt.Sprintf(`CREATE TABLE records_%[1]d PARTITION OF processed_messages FOR VALUES WITH (MODULUS 4, REMAINDER %[1]d)`, n))
	}
}

// The records were partitioned by hash, and every purge failed. A position repeats
// in each partition, so the purge must not take the record of a neighbour along.
func TestPartitions_Purge(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.partitionByHash(t)
	b.MakePurgeDue(t)
	b.Exec(t, `INSERT INTO processed_messages (consumer_id, message_id, outcome, processed_at)
		SELECT consumer_id(CASE n % 4 WHEN 1 THEN 'billing' ELSE 'shipping' END), message_id('m' || n),
			CASE n % 4 WHEN 2 THEN 4 ELSE 1 END, now() - make_interval(days => CASE n % 4 WHEN 3 THEN 1 ELSE 20 END)
		FROM generate_series(1, 2000) AS n`) // a quarter each: expired, of another consumer, stored, young
	b.Exec(t, `UPDATE consumers SET purging_at = NULL`)
	overdue := func() doctor.Level {
		return doctor.Purges(t.Context(), b.Pool, b.Schema, []doctor.Consumer{{Name: "shipping", Retention: 14 * day}})[0].Level
	}
	require.Equal(t, doctor.Warning, overdue())

	purged, err := dedup.NewStore(b.Schema).Purge(t.Context(), b.Pool, 14*day, dedup.PurgeConfig{Consumer: "shipping", Batch: 200})

	require.NoError(t, err)
	require.EqualValues(t, 500, purged)
	require.Equal(t, 1500, b.Count(t, `SELECT count(*) FROM processed_messages`))
	require.Equal(t, 500, b.Count(t, `SELECT count(*) FROM processed_messages WHERE consumer_id = consumer_id('billing')`))
	require.Equal(t, 500, b.Count(t, `SELECT count(*) FROM processed_messages WHERE outcome = 4`))
	require.Equal(t, 1, b.Count(t, `SELECT count(*) FROM consumers WHERE purged_before < now() - interval '19 days'`))
	require.Equal(t, doctor.OK, overdue())
	require.Empty(t, doctor.Layout(t.Context(), b.Pool, b.Schema))
	require.NotContains(t, fmt.Sprint(doctor.SharedSchema(t.Context(), b.Pool, b.Schema)), "records_")
}

// On records that are partitioned by hash, each way to accept a message finds
// its copy. A restore of the table is still noticed as lost commits.
func TestPartitions_Claims(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.partitionByHash(t)
	w := b.Watch(t, "shipping", inbox.Config{MaxBatch: 10})
	for way, accept := range inboxkit.WaysToAccept() {
		require.NotEqual(t, handler.Duplicate, accept(t, b.Bundle, w.Inbox, message(way)), way)
		require.Equal(t, handler.Duplicate, accept(t, b.Bundle, w.Inbox, message(way)), way)
	}
	require.NoError(t, b.setTimer(t, inbox.Timer{ID: "later", After: time.Hour}))
	require.True(t, b.cancelTimer(t, "later"))
	b.Exec(t, `CREATE TABLE dump AS TABLE processed_messages`)
	lostAt := time.Now()
	w.ProcessEach(t, inboxkit.Fresh())
	w.RequireNoLoss(t)

	b.partitionByHash(t)
	b.Exec(t, `INSERT INTO processed_messages TABLE dump`)
	w.ProcessEach(t, inboxkit.Fresh())

	w.RequireSpan(t, lostAt, lostAt)
}

// The records were partitioned by time, so their key had to include the time.
// Every claim failed, and the consumer reported an outage for ever.
func TestPartitions_ByTimeAreRefused(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.Exec(t, `CREATE TABLE monthly (LIKE processed_messages INCLUDING DEFAULTS, PRIMARY KEY (consumer_id, message_id, processed_at))
			PARTITION BY RANGE (processed_at);
		CREATE TABLE rest PARTITION OF monthly DEFAULT;
		DROP TABLE processed_messages CASCADE;
		ALTER TABLE monthly RENAME TO processed_messages`)
	const cause = "no unique index on exactly (consumer_id, message_id)"

	err := b.Inbox(t, effect, inbox.Config{}).Ready(t.Context())

	require.ErrorContains(t, err, cause)
	require.NotErrorIs(t, err, inbox.ErrOutage)
	findings := doctor.Layout(t.Context(), b.Pool, b.Schema)
	require.Len(t, findings, 1)
	require.Equal(t, doctor.Problem, findings[0].Level)
	require.Contains(t, findings[0].Found, cause)
}
