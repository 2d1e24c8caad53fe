package relay

import (
	"flag"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/postgres/sqlfiles"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/services"
)

var publishedFlag = flag.Int("published", 500_000, "the number of published events in the outbox")

// A relay runs these statements for every batch or every half second. None may
// read published rows, with a custom or a generic plan. The flag -published
// sets their number (make soak: 5 million).
func TestPlans_BesidePublishedRows(t *testing.T) {
	t.Parallel()
	services.Long(t)

	published := *publishedFlag
	db := pgtest.New(t)
	for _, statement := range []string{
		`INSERT INTO outbox (id, aggregatetype, aggregateid, type, published_at)
		SELECT lpad(to_hex(n), 32, '0')::uuid, 'order', n % 10000, 'OrderPaid', clock_timestamp() FROM generate_series(1, ` + strconv.Itoa(published) + `) AS n`,
		`INSERT INTO outbox (id, aggregatetype, aggregateid, type)
		SELECT ('ffffffff' || lpad(to_hex(n), 24, '0'))::uuid, 'order', n % 10000, 'OrderPaid' FROM generate_series(1, 2000) AS n`,
		`INSERT INTO outbox (id, aggregatetype, aggregateid, type, next_attempt_at)
		SELECT ('eeeeeeee' || lpad(to_hex(n), 24, '0'))::uuid, 'order', n % 10000, 'OrderPaid', clock_timestamp() FROM generate_series(1, 100) AS n`,
		`UPDATE relay_leases SET owner = '00000000-0000-7000-8000-000000000001', epoch = 1`,
		`ANALYZE outbox`,
		`ANALYZE relay_leases`,
	} {
		_, err := db.Pool.Exec(t.Context(), statement)
		require.NoError(t, err)
	}

	sql := sqlfiles.Load(queryFiles, db.Schema)
	const owner, ids = `'00000000-0000-7000-8000-000000000001'`, `'{ffffffff-0000-0000-0000-000000000001}'`
	tests := []struct{ name, sql, args, index string }{
		{"Read", sql("read"), `5, 64, 127, 100, 1000000000`, "outbox_ready_idx"},
		{"ReadAll", sql("read"), `0, 0, 255, 100, 1000000000`, "outbox_ready_idx"},
		{"Scan", sql("scan"), `0, 0, 255, 1000, 1000000000`, "outbox_ready_idx"},
		{"Load", sql("load"), ids, "outbox_pkey"},
		{"Blocked", sql("blocked"), `0, 255, 1001, true, -1, 0, '{}'`, "outbox_blocked_idx"},
		{"IdleCheck", sql("idle_check"), ``, "outbox_blocked_idx"},
		{"Mark", sql("mark_published"), ids + `, '{0}', '{1}', ` + owner, "outbox_pkey"},
		{"Remove", sql("delete_published"), ids + `, '{0}', '{1}', ` + owner, "outbox_pkey"},
		{"Free", sql("unlocked"), ids, "outbox_pkey"},
		{"Unrecorded", sql("unrecorded"), ids, "outbox_pkey"},
		{"Fail", sql("fail"), `'ffffffff-0000-0000-0000-000000000001', ` + owner + `, 1, 'no', false, '1 s', '1 h', '0 s'`, "outbox_pkey"},
	}
	for _, tt := range tests {
		for _, mode := range []string{"force_custom_plan", "force_generic_plan"} {
			t.Run(tt.name+"/"+mode, func(t *testing.T) {
				plan := db.Explain(t, mode, tt.sql, tt.args)

				require.NotContains(t, plan, "Seq Scan on outbox ", plan) // a sequence is always scanned
				require.Contains(t, plan, tt.index, plan)
				require.NotContains(t, plan, "Sort Key: o.seq\n", "the backlog is not sorted")
			})
		}
	}
}
