package metrics_test

import (
	"maps"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/pgtest"
)

// A stopped consumer showed a backlog of 0, and its alert resolved. It has a concern
// until it is retired, and no series for its broker.
func TestBacklog_LivenessAndLag(t *testing.T) {
	t.Parallel()

	db := pgtest.New(t)
	exec(t, db, `
		INSERT INTO consumers (id, name, retired_at)
		SELECT consumer_id(name), name, CASE name WHEN 'retired' THEN now() END
		FROM unnest('{running,uncounted,stopped,retired,on_demand}'::text[]) AS name;

		-- The signs of life lie ahead, so that they outlast a slow test.
		INSERT INTO activity_processes (id, name, consumer_id, on_demand, started_at, seen_at)
		SELECT gen_random_uuid(), name, id, name = 'on_demand', now() - interval '2 days',
			now() + CASE WHEN name IN ('running', 'uncounted') THEN interval '1 hour' ELSE interval '-1 day' END
		FROM consumers;

		INSERT INTO activity_figures (consumer_id, minute, in_broker)
		SELECT consumer_id, date_trunc('minute', seen_at), 740 FROM activity_processes WHERE name <> 'uncounted'`)

	got := readBacklog(t.Context(), newBacklog(t, db))

	maps.DeleteFunc(got, func(name string, _ float64) bool {
		return !strings.Contains(name, "concerns") && !strings.Contains(name, "consumer_up") && !strings.Contains(name, "broker_lag")
	})
	require.Equal(t, map[string]float64{
		"backlog.up concerns": 1, "concerns stopped stopped": 1, "backlog.broker_lag running": 740,
		"backlog.consumer_up running": 1, "backlog.consumer_up uncounted": 1, "backlog.consumer_up stopped": 0,
	}, got)
}

// An account's name as a label would give each of thousands of accounts its own series.
func TestBacklog_AccountsAddNoSeries(t *testing.T) {
	t.Parallel()

	db := pgtest.New(t)
	hold := func(accounts int) map[string]float64 {
		exec(t, db, `
			INSERT INTO inbox_messages (consumer_id, message_id, ready_at, waits_for, waits_since)
			SELECT 7, gen_random_uuid(), now() + interval '1 h', 'acct_' || n, now() - interval '2 h' FROM generate_series(1, $1::int) AS n`, accounts)
		return readBacklog(t.Context(), newBacklog(t, db))
	}

	one, many := hold(1), hold(999)

	require.Len(t, many, len(one))
	require.Subset(t, many, map[string]float64{"concerns held consumer 7": 1, "backlog.stored_messages consumer 7 delayed": 1000})
}

func TestBacklog_UnreadablePartHidesNoOtherConcern(t *testing.T) {
	t.Parallel()

	db := pgtest.New(t)
	fill(t, db, 1)
	exec(t, db, `ALTER TABLE calls RENAME TO gone`)

	require.Subset(t, readBacklog(t.Context(), newBacklog(t, db)), map[string]float64{
		"backlog.up concerns": 0, "concerns dead_letters shipping": 1, "concerns quarantine outbox": 1,
	})
}
