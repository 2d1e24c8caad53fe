package dlqstore_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/tables/dlqstore"
	"github.com/semel-go/semel/internal/testkit/services"
)

// Assignments and background purges do not scan all closed letters.
func TestPlans_AtManyRows(t *testing.T) {
	t.Parallel()
	services.Long(t)

	b := setup(t)
	b.exec(t, `INSERT INTO semel.dead_letters (consumer_id, message_id, reason, state, owner, resolved_at)
		SELECT n % 2, gen_random_uuid(), 'permanent', CASE WHEN n % 1000 = 0 THEN 'open' ELSE 'resolved' END, CASE WHEN n % 2000 = 0 THEN 'ann' END,
			CASE WHEN n % 1000 <> 0 THEN clock_timestamp() - make_interval(secs => n) END
		FROM generate_series(1, 200000) AS n`)
	b.exec(t, `ANALYZE semel.dead_letters`)
	scan := "Seq Scan on " + b.schema + ".dead_letters"

	forced := []string{"force_custom_plan", "force_generic_plan"}

	tests := []struct {
		name  string
		modes []string
		send  func(q *recorder) error
		want  string
	}{
		{name: "Assign", modes: forced, want: "dead_letters_pkey", send: func(q *recorder) error {
			_, err := b.store.Assign(t.Context(), q, "ann", 1000)
			return err
		}},
		{name: "NothingToPurge", modes: forced, want: "dead_letters_resolved_at_idx", send: func(q *recorder) error {
			_, err := b.store.Purge(t.Context(), q, dlqstore.PurgeConfig{MaxAge: 90 * day, RedactAfter: 30 * day})
			require.Len(t, q.sent, 1, "the table is not scanned if no letter is old enough")
			return err
		}},
	}
	for _, tt := range tests {
		for _, mode := range tt.modes {
			t.Run(tt.name+"/"+mode, func(t *testing.T) {
				q := &recorder{Pool: b.pool}
				require.NoError(t, tt.send(q))

				plan := q.explain(t, mode)

				require.NotContains(t, plan, scan)
				require.Contains(t, plan, tt.want)
			})
		}
	}

	// A purge reads the blocks of its batch and no others.
	for _, mode := range forced {
		t.Run("Purge/"+mode, func(t *testing.T) {
			q := &recorder{Pool: b.pool}
			_, err := b.store.Purge(t.Context(), q, dlqstore.PurgeConfig{MaxAge: 55 * time.Hour, RedactAfter: 54 * time.Hour, Batch: 1000}) // 200,000 s are 56 hours
			require.NoError(t, err)
			require.Greater(t, len(q.sent), 2)

			plan := q.explain(t, mode)

			require.NotContains(t, plan, scan)
			require.Contains(t, plan, "Tid Range Scan on "+b.schema+".dead_letters")
			require.Equal(t, 2, strings.Count(plan, "Tid Scan on "+b.schema+".dead_letters"), "delete and redaction both use ctid")
		})
	}

	t.Run("DetectsSeqScan", func(t *testing.T) {
		q := &recorder{Pool: b.pool}
		q.sent = []pgx.QueuedQuery{{SQL: `SELECT count(*) FROM ` + b.schema + `.dead_letters WHERE attempts = $1`, Arguments: []any{1}}}
		require.Contains(t, q.explain(t, "force_custom_plan"), scan)
	})
}

// recorder keeps the queries on the dead letters, and skips those on the catalog.
type recorder struct {
	*pgxpool.Pool
	sent []pgx.QueuedQuery
}

// Query records the query and runs it on the pool.
func (r *recorder) Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error) {
	if strings.Contains(sql, "dead_letters") {
		r.sent = append(r.sent, pgx.QueuedQuery{SQL: sql, Arguments: args})
	}
	return r.Pool.Query(ctx, sql, args...)
}

// explain returns the plan of the last query under the given plan_cache_mode.
func (r *recorder) explain(t *testing.T, mode string) string {
	t.Helper()
	conn, err := r.Acquire(t.Context())
	require.NoError(t, err)
	defer conn.Release()
	last := r.sent[len(r.sent)-1]
	prepared, err := conn.Conn().Prepare(t.Context(), "explained", last.SQL)
	require.NoError(t, err)
	defer func() { require.NoError(t, conn.Conn().Deallocate(t.Context(), "explained")) }()
	_, err = conn.Exec(t.Context(), `SET plan_cache_mode = `+mode)
	require.NoError(t, err)
	defer func() {
		_, err := conn.Exec(t.Context(), `RESET plan_cache_mode`)
		require.NoError(t, err)
	}()

	texts := make([]string, len(last.Arguments))
	for i, arg := range last.Arguments { // EXECUTE takes no parameters
		encoded, err := conn.Conn().TypeMap().Encode(prepared.ParamOIDs[i], pgtype.TextFormatCode, arg, []byte{})
		require.NoError(t, err)
		texts[i] = "NULL"
		if encoded != nil {
			texts[i] = "'" + string(encoded) + "'"
		}
	}
	var lines []string
	for range 10 { // the server considers a generic plan after five runs
		rows, err := conn.Query(t.Context(), `EXPLAIN (VERBOSE) EXECUTE explained(`+strings.Join(texts, ", ")+`)`, pgx.QueryExecModeSimpleProtocol)
		require.NoError(t, err)
		lines, err = pgx.CollectRows(rows, pgx.RowTo[string])
		require.NoError(t, err)
	}
	return strings.Join(lines, "\n")
}
