package history_test

import (
	"context"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/schema"
)

// explainer runs each query of a search twice, first under EXPLAIN ANALYZE.
type explainer struct {
	*testBundle
	plans []string
}

func (e *explainer) Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error) {
	rows, err := e.Pool.Query(ctx, "EXPLAIN (ANALYZE, TIMING OFF) "+sql, args...)
	if err != nil {
		return nil, err
	}
	lines, err := pgx.CollectRows(rows, pgx.RowTo[string])
	if err != nil {
		return nil, err
	}
	e.plans = append(e.plans, strings.Join(lines, "\n"))
	return e.Pool.Query(ctx, sql, args...)
}

// Half of the rows share one key, correlation id and cause, which tempts the planner to scan.
const manyRows = `
	INSERT INTO consumers (id, name) VALUES (0, 'mail'), (1, 'shipping');
	CREATE TABLE many AS
	SELECT n, n % 2 AS consumer, md5(n::text)::uuid AS id, CASE WHEN n % 4 < 2 THEN 'hot' ELSE 'order-' || n END AS name
	FROM generate_series(1, 4000) AS n;
	INSERT INTO processed_messages (consumer_id, message_id, outcome) SELECT consumer, id, 5 FROM many;
	INSERT INTO dead_letters (consumer_id, message_id, reason, fingerprint, key, correlation_id)
	SELECT consumer, id, CASE WHEN n % 3 = 0 THEN 'mismatch' ELSE 'permanent' END, n, name::bytea, name FROM many;
	INSERT INTO inbox_messages (consumer_id, message_id, key_hash, key, correlation_id) SELECT consumer, id, hashtext(name), name::bytea, name FROM many;
	INSERT INTO timers (consumer_id, message_id, message_text, due_at, correlation_id) SELECT consumer, id, id, now(), name FROM many;
	UPDATE timers SET causation_id = correlation_id, key = correlation_id::bytea, key_hash = hashtext(correlation_id), key_lock = 1;
	UPDATE dead_letters SET causation_id = correlation_id, origin_transport = 'timer';
	UPDATE inbox_messages SET causation_id = correlation_id, origin_transport = 'timer';
	INSERT INTO activity_messages (at, consumer_id, message_id, outcome, key, correlation_id) SELECT now(), consumer, id, 'failed', name::bytea, name FROM many;
	INSERT INTO decisions (action, consumer_id, message_id, event_id) SELECT 'look', consumer, id, id FROM many;
	INSERT INTO calls (consumer_id, message_id, step, idempotency_key) SELECT consumer, id, 'charge', name FROM many;
	INSERT INTO outbox (id, aggregatetype, aggregateid, type, correlation_id, causation_id, published_at)
	SELECT lpad(to_hex(n), 32, '0')::uuid, 'order', 'order-' || n, 'Paid', 'req-' || n, CASE WHEN n % 2 = 0 THEN 'hot' ELSE 'evt_' || n END, now()
	FROM generate_series(1, 60000) AS n`

var (
	// The tables of consumers and processes, and the catalog, are small.
	largeScan = regexp.MustCompile(`Seq Scan on (processed_messages|dead_letters|inbox_messages|timers|activity_messages|calls|outbox|decisions)\b`)
	// An index that is read in the wrong order is no better than a scan.
	manyRemoved = regexp.MustCompile(`Rows Removed by (Join )?Filter: \d{4,}`)
	// JIT compilation starts at a cost of 100,000, and takes longer than a whole search.
	highCost = regexp.MustCompile(`^.*cost=[\d.]+\.\.([2-9]\d{4}|\d{6,})\.`)
)

func TestFind_UsesIndexes(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	b.exec(t, manyRows)
	b.exec(t, `ANALYZE consumers, processed_messages, dead_letters, inbox_messages, timers, activity_messages, calls, outbox, decisions`)
	requireIndexed := func() {
		for _, id := range []string{"order-7", "hot", "unknown", "c4ca4238-a0b9-2382-0dcc-509a6f75849b"} {
			e := &explainer{testBundle: b}
			_, err := b.store.Find(t.Context(), e, id)
			require.NoError(t, err)
			for _, plan := range e.plans {
				require.NotRegexp(t, largeScan, plan, id)
				require.NotRegexp(t, highCost, plan, id)
				if !strings.Contains(plan, "CTE searched") { // reads a fixed number of events
					require.NotRegexp(t, manyRemoved, plan, id)
				}
			}
		}
	}

	requireIndexed()
	require.Len(t, b.find(t, "order-59999").Events, 1)
	old := b.find(t, "req-9001")
	require.Empty(t, old.Events)
	require.Len(t, cuts(old), 1)
	require.Contains(t, cuts(old)[0], "Only recent and waiting events")
	require.Len(t, b.find(t, "evt_9001").Events, 1)

	doc, err := os.ReadFile("../../../docs/reference/outbox.md")
	require.NoError(t, err)
	optional := slices.DeleteFunc(strings.Split(string(doc), "\n"), func(line string) bool { return !strings.HasPrefix(line, "CREATE INDEX") })
	require.Len(t, optional, 2)
	for _, statement := range optional { // CONCURRENTLY would wait for other tests
		b.exec(t, schema.Qualify(strings.Replace(statement, "CONCURRENTLY", "", 1), b.Schema))
	}

	requireIndexed()
	for _, id := range []string{"req-9001", "order-9001"} {
		old = b.find(t, id)
		require.Len(t, old.Events, 1)
		require.Empty(t, cuts(old))
	}
}
