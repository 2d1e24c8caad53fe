package retention_test

import (
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/tables/inboxstore"
	"github.com/semel-go/semel/internal/tables/lostcommits"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
	"github.com/semel-go/semel/internal/testkit/services"
)

// purger starts a consumer that has had a round of purging, with records of 3, 10 and 30 days.
// It returns the consumer's next round, which returns the number of deleted rows.
func purger(t *testing.T, b *inboxkit.Bundle, consumer string, retention time.Duration) (round func() int64) {
	t.Helper()
	in := b.InboxOn(t, b.Pool, consumer, inboxkit.Effect, inbox.Config{Retention: retention})
	require.NoError(t, in.Ready(t.Context()))
	b.Exec(t, `UPDATE consumers SET purging_at = now() WHERE name = $1`, consumer)
	for _, age := range []string{"3 days", "10 days", "30 days"} {
		b.InsertRecords(t, consumer, age, 1, age)
	}
	return func() int64 {
		purged, err := inboxkit.PurgeOnce(t.Context(), in)
		require.NoError(t, err)
		return purged
	}
}

// purgeStates returns the number of each consumer's records, and the age of its watermark in days.
func purgeStates(t *testing.T, b *inboxkit.Bundle) []string {
	t.Helper()
	rows, err := b.Pool.Query(t.Context(), `
		SELECT concat_ws(' ', name, (SELECT count(*) FROM processed_messages WHERE consumer_id = c.id), round(extract(epoch FROM now() - purged_before) / 86400))
		FROM consumers AS c ORDER BY name`)
	require.NoError(t, err)
	states, err := pgx.CollectRows(rows, pgx.RowTo[string])
	require.NoError(t, err)
	return states
}

// The purge of each consumer read the whole table. Now a consumer's round leaves
// a request, and one scan serves all requests, each with its own retention.
func TestPurge_OneScanServesAll(t *testing.T) {
	t.Parallel()

	b := inboxkit.SetupQuiet(t)
	rounds := make(map[string]func() int64)
	for consumer, days := range map[string]time.Duration{"scans": 7, "short": 2, "long": 20, "paused": 2, "gap": 2, "stopped": 2, "older": 7} {
		rounds[consumer] = purger(t, b, consumer, days*inboxkit.Day)
	}
	b.Exec(t, `INSERT INTO calls (consumer_id, message_id, step, idempotency_key, state, updated_at)
		SELECT id, message_id('no record'), 'pay', name, 2, now() - interval '10 days' FROM consumers WHERE name IN ('short', 'long')`)
	for consumer, round := range rounds {
		if consumer != "stopped" {
			require.Zero(t, round(), "%s only leaves a request", consumer)
		}
	}
	_, err := inboxstore.New(b.Schema).Pause(t.Context(), b.Pool, "paused", "ann", "")
	require.NoError(t, err)
	require.NoError(t, lostcommits.NewStore(b.Schema).Note(t.Context(), b.Pool, lostcommits.Loss{
		ID: pgtype.UUID{Valid: true}, Consumer: "gap", Source: "gap", Since: time.Now(), Until: time.Now(),
		Gap: &lostcommits.Gap{Partition: lostcommits.Partition{Topic: "payments"}, From: 1, To: 2},
	}))
	_, err = dedup.NewStore(b.Schema).Purge(t.Context(), b.Pool, 2*inboxkit.Day, dedup.PurgeConfig{Consumer: "older"}) // as an earlier release does
	require.NoError(t, err)

	require.EqualValues(t, 6+1, rounds["scans"](), "records and a call")

	require.Equal(t, []string{"gap 3", "long 2 30", "older 0 3", "paused 3", "scans 1 10", "short 0 3", "stopped 3"}, purgeStates(t, b))
	require.Equal(t, 1, b.Count(t, `SELECT count(*) FROM calls WHERE consumer_id = consumer_id('long')`))
	b.InsertRecords(t, "short", "late", 1, "3 days")
	require.Zero(t, rounds["short"](), "a consumer that was served does not scan in its next round")
}

// A request holds the cutoff of the process that purges. Another process of that
// consumer starts with a shorter retention, which must not reach the scan.
func TestPurge_IgnoresRecordedSettings(t *testing.T) {
	t.Parallel()

	b := inboxkit.SetupQuiet(t)
	scans, long := purger(t, b, "scans", 7*inboxkit.Day), purger(t, b, "long", 20*inboxkit.Day)
	require.Zero(t, scans()+long())
	require.NoError(t, b.InboxOn(t, b.Pool, "long", inboxkit.Effect, inbox.Config{Retention: 2 * inboxkit.Day}).Ready(t.Context()))

	scans()

	require.Equal(t, []string{"long 2 30", "scans 1 10"}, purgeStates(t, b))
}

// A consumer left a request, and its retention was then raised. The scan of another
// consumer still served that request, and deleted records that had to stay.
func TestPurge_RaisedRetentionHoldsARequest(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := inboxkit.SetupQuiet(t)
	rounds := make(map[string]func() int64)
	for _, consumer := range []string{"scans", "raised", "forever", "provider"} {
		rounds[consumer] = purger(t, b, consumer, 7*inboxkit.Day)
	}
	for consumer, round := range rounds {
		require.Zero(t, round(), "%s only leaves a request", consumer)
	}
	raised := b.InboxOn(t, b.Pool, "raised", inboxkit.Effect, inbox.Config{Retention: 20 * inboxkit.Day})
	require.NoError(t, raised.Ready(t.Context()))
	require.NoError(t, b.InboxOn(t, b.Pool, "forever", inboxkit.Effect, inbox.Config{Retention: inbox.KeepForever}).Ready(t.Context()))
	b.Exec(t, `UPDATE consumers SET provider_retention = '32 days' WHERE name = 'provider'`)

	rounds["scans"]()

	require.Equal(t, []string{"forever 3", "provider 3", "raised 3", "scans 1 10"}, purgeStates(t, b))

	// Each of them now scans in its own round, by the retention of the process that purges.
	_, err := inboxkit.PurgeOnce(t.Context(), raised)
	require.NoError(t, err)
	rounds["provider"]()
	require.Equal(t, []string{"forever 3", "provider 1 10", "raised 2 30", "scans 1 10"}, purgeStates(t, b))
	require.Equal(t, 1, b.Count(t, `SELECT count(purge_cutoff) FROM consumers`), "a scan ends the consumer's own request")
}

// A role that may not leave a request purges its own records in each round.
func TestPurge_AloneWithoutTheGrant(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := inboxkit.SetupQuiet(t)
	purger(t, b, "billing", 7*inboxkit.Day)
	b.InsertRecords(t, "shipping", "old-", 2, "15 days")
	pool := b.AsApplication(t)
	b.Exec(t, `REVOKE UPDATE (purge_cutoff) ON consumers FROM `+pool.Config().ConnConfig.User)
	in := b.InboxOn(t, pool, "shipping", inboxkit.Effect, inbox.Config{})
	require.NoError(t, in.Ready(t.Context()))

	purged, err := inboxkit.PurgeOnce(t.Context(), in)

	require.NoError(t, err)
	require.EqualValues(t, 2, purged)
}
