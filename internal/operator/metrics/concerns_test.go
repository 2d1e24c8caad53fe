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

func TestBacklog_UnreadablePartHidesNoOtherConcern(t *testing.T) {
	t.Parallel()

	db := pgtest.New(t)
	fill(t, db, 1)
	exec(t, db, `ALTER TABLE calls RENAME TO gone`)

	require.Subset(t, readBacklog(t.Context(), newBacklog(t, db)), map[string]float64{
		"backlog.up concerns": 0, "concerns dead_letters shipping": 1, "concerns quarantine outbox": 1,
	})
}
