package outbox_test

import (
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/outbox"
)

// Statements planned on an empty outbox still use the primary key on a full
// one, without ANALYZE.
func TestRelay_PlansWhileEmpty(t *testing.T) {
	t.Parallel()
	services.Slow(t)
	for _, done := range []outbox.Done{outbox.Mark, outbox.Delete} {
		t.Run([]string{"Mark", "Delete"}[done], func(t *testing.T) {
			t.Parallel()
			b := setup(t)
			b.exec(t, `ALTER TABLE semel.outbox SET (autovacuum_enabled = false)`)
			config, err := pgxpool.ParseConfig(b.URL)
			require.NoError(t, err)
			config.MaxConns = 6
			config.ConnConfig.RuntimeParams["plan_cache_mode"] = "force_generic_plan" // normally considered after five runs
			pool, err := pgxpool.NewWithConfig(t.Context(), config)
			require.NoError(t, err)
			t.Cleanup(pool.Close)
			relay := b.relayOn(t, pool, &recorder{ordered: true}, outbox.RelayConfig{Done: done})
			sent := func(n int64) func() bool {
				return func() bool { return relay.Stats().Kinds["order"].Sent == n }
			}
			for n := range int64(12) { // reach several connections
				b.write(t, order("1", n+1))
				relay.Wake()
				require.Eventually(t, sent(n+1), deadline, tick)
			}
			const events = 2000

			b.exec(t, `INSERT INTO semel.outbox (id, aggregatetype, aggregateid, type)
				SELECT gen_random_uuid(), 'order', n::text, 'OrderPaid' FROM generate_series(1, $1::int) AS n`, events)
			relay.Wake()

			require.Eventually(t, sent(12+events), deadline, tick)
			relay.stop()
			pool.Close() // connections flush their statistics on exit
			testkit.Await(t, "the lookups of the events in the statistics", func() bool {
				return query[int](t, b, `SELECT idx_tup_read::int FROM pg_stat_user_indexes
					WHERE schemaname = $1 AND indexrelname = 'outbox_pkey'`, b.Schema) >= events
			})
		})
	}
}
