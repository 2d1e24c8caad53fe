package outboxstore

import (
	"flag"
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/schema"
)

var _ = flag.Int("published", 0, "ignored; make soak passes the same flags to this package and to the relay")

// Operator queries must not scan published rows. A purge reads only the blocks
// of its batch.
func TestPlans_OfTheStore(t *testing.T) {
	t.Parallel()
	services.Long(t)

	db := pgtest.New(t)
	for _, statement := range []string{
		`INSERT INTO outbox (id, aggregatetype, aggregateid, type, published_at)
		SELECT lpad(to_hex(n), 32, '0')::uuid, 'order', n % 10000, 'OrderPaid', clock_timestamp() FROM generate_series(1, 200000) AS n`,
		`INSERT INTO outbox (id, aggregatetype, aggregateid, type)
		SELECT ('ffffffff' || lpad(to_hex(n), 24, '0'))::uuid, 'order', n % 10000, 'OrderPaid' FROM generate_series(1, 2000) AS n`,
		`UPDATE outbox SET quarantined_at = clock_timestamp() WHERE id >= 'ffffffff-0000-0000-0000-000000000700'`,
		`VACUUM ANALYZE outbox`,
	} {
		_, err := db.Pool.Exec(t.Context(), statement)
		require.NoError(t, err)
	}

	purge, err := os.ReadFile("../../tables/outboxpurge/queries/purge.sql")
	require.NoError(t, err)
	q := New(db.Schema)
	const id = `'ffffffff-0000-0000-0000-000000000001'`
	tests := []struct{ name, sql, args, want string }{
		{"Kinds", q.sql("kinds"), `1000000`, "outbox_ready_idx"},
		{"KindsHeld", q.sql("kinds"), `1000000`, "outbox_blocked_idx"},
		{"ListPending", q.sql("list_pending"), `'', '', '0 s', 100`, "outbox_ready_idx"},
		{"ListHeld", q.sql("list_held"), `'', '', '0 s', 100, true`, "outbox_blocked_idx"},
		{"LoadRecord", q.sql("load_record"), id, "outbox_pkey"},
		{"Retry", q.sql("retry"), id, "Index Scan using outbox_"}, // by id, or among the few that are held
		{"Discard", q.sql("discard"), id, "outbox_pkey"},
		{"Purge", schema.Qualify(string(purge), db.Schema), `'(128,0)', '(256,0)', '2026-01-01', 10000`, "Tid Range Scan on outbox"},
		{"ArchiveFind", q.Archive.SQL("archive_find"), `'(128,0)', '(256,0)', '2026-01-01', 10000`, "Tid Range Scan on outbox"},
		{"ArchiveLoad", q.Archive.SQL("archive_load"), `ARRAY[` + id + `::uuid], 'infinity'`, "outbox_pkey"},
		{"ArchiveDelete", q.Archive.SQL("archive_delete"), `ARRAY[` + id + `::uuid], '{(0,1)}', '{1}'`, "Tid Scan on outbox"},
	}
	for _, tt := range tests {
		for _, mode := range []string{"force_custom_plan", "force_generic_plan"} {
			t.Run(tt.name+"/"+mode, func(t *testing.T) {
				plan := db.Explain(t, mode, tt.sql, tt.args)

				require.NotContains(t, plan, "Seq Scan on outbox", plan)
				require.Contains(t, plan, tt.want, plan)
			})
		}
	}
	t.Run("List", func(t *testing.T) { // custom plan only: a generic plan cannot know the limit
		plan := db.Explain(t, "force_custom_plan", q.sql("list"), `'', '', '0 s', 100, 'published'`)
		require.Contains(t, plan, "Index Scan Backward using outbox_pkey", plan)
	})
}
