package main_test

import (
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/services"
)

func TestPurges(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	db := pgtest.New(t)
	events(t, db)
	_, err := db.Pool.Exec(t.Context(), `UPDATE outbox SET published_at = clock_timestamp() - interval '20 days' WHERE published_at IS NOT NULL;
		UPDATE outbox SET discarded_at = clock_timestamp() - interval '10 days' WHERE discarded_at IS NOT NULL;
		INSERT INTO consumers (id, name) VALUES (consumer_id('shipping'), 'shipping'), (consumer_id('billing'), 'billing');
		INSERT INTO processed_messages (consumer_id, message_id, outcome, processed_at)
		SELECT consumer_id(c), message_id(n::text), 1, clock_timestamp() - make_interval(days => n) FROM generate_series(1, 20) AS n, unnest('{shipping,billing}'::text[]) AS c`, pgx.QueryExecModeSimpleProtocol)
	require.NoError(t, err)

	r := semel(t, db.URL, "outbox", "purge", "-older", "14d", "-schema", db.Schema)
	require.Equal(t, result{"would delete events that were published or discarded more than 14d ago\n", "semel: nothing was done: add -yes to do it\n", 1}, r)
	require.Equal(t, "published", state(t, db, 4))
	r = semel(t, db.URL, "outbox", "purge", "-older", "14d", "-archive", "", "-yes", "-schema", db.Schema) // like an unset "$ARCHIVE"
	require.Equal(t, 2, r.code)
	require.Contains(t, r.stderr, "the folder name is empty")
	require.Equal(t, "published", state(t, db, 4))
	require.Equal(t, "will delete events that were published or discarded more than 14d ago\n1 deleted\n", mustRun(t, db, "outbox", "purge", "-older", "14d", "-yes"))
	require.JSONEq(t, `{"deleted": 2}`, mustRun(t, db, "outbox", "purge", "-older", "36h", "-yes", "-json"))
	require.Equal(t, []string{"pending", "waiting", "quarantined"}, []string{state(t, db, 1), state(t, db, 2), state(t, db, 3)})

	r = semel(t, db.URL, "inbox", "purge", "-older", "14d", "-consumer", "unknown", "-yes", "-schema", db.Schema)
	require.Equal(t, result{"", "semel: no consumer \"unknown\": there are \"billing\", \"shipping\"\n", 1}, r)
	require.Equal(t, "will delete the records of messages that consumer \"shipping\" handled more than 14d ago\n7 deleted\n",
		mustRun(t, db, "inbox", "purge", "-older", "14d", "-consumer", "shipping", "-yes"))
	require.JSONEq(t, `{"deleted": 15}`, mustRun(t, db, "inbox", "purge", "-older", "10d", "-yes", "-json", "-batch", "1"))
}
