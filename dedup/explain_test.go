package dedup_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/tables/dedupstore"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/services"
)

// Every message runs these statements. None may scan the table, with a custom
// or a generic plan.
func TestPlans_AtAMillionRows(t *testing.T) {
	t.Parallel()
	services.Long(t)

	db := pgtest.New(t)
	for _, statement := range []string{
		`INSERT INTO processed_messages (consumer_id, message_id, fingerprint, outcome)
		SELECT n % 2, lpad(to_hex(n), 32, '0')::uuid, n, 1 FROM generate_series(1, 1000000) AS n`,
		`ANALYZE processed_messages`,
	} {
		_, err := db.Pool.Exec(t.Context(), statement)
		require.NoError(t, err)
	}

	for name, q := range hotStatements(t, dedupstore.New(db.Schema)) {
		for _, mode := range []string{"force_custom_plan", "force_generic_plan"} {
			t.Run(name+"/"+mode, func(t *testing.T) {
				conn, err := db.Pool.Acquire(t.Context())
				require.NoError(t, err)
				defer conn.Release()
				_, err = conn.Exec(t.Context(), `SET plan_cache_mode = `+mode)
				require.NoError(t, err)

				plan := explain(t, conn, q)

				require.NotContains(t, plan, "Seq Scan")
				require.Contains(t, plan, "processed_messages_pkey")
			})
		}
	}

	// A purge reads the blocks of its batch and no others.
	for _, mode := range []string{"force_custom_plan", "force_generic_plan"} {
		t.Run("purge/"+mode, func(t *testing.T) {
			conn, err := db.Pool.Acquire(t.Context())
			require.NoError(t, err)
			defer conn.Release()
			_, err = conn.Exec(t.Context(), `SET plan_cache_mode = `+mode)
			require.NoError(t, err)
			recording := &recordingDB{Pool: db.Pool}
			_, err = dedupstore.New(db.Schema).Purge(t.Context(), recording, dedup.MinRetention, dedup.PurgeConfig{Batch: 1})
			require.NoError(t, err)

			plan := explain(t, conn, &pgx.QueuedQuery{SQL: recording.sent, Arguments: []any{"(128,0)", "(256,0)", "2026-01-01", 10_000, pgtype.Text{}, pgtype.Text{}}})

			require.NotContains(t, plan, "Seq Scan on "+db.Schema+".processed_messages")
			require.Contains(t, plan, "Tid Range Scan on "+db.Schema+".processed_messages")
			require.Contains(t, plan, "Tid Scan on "+db.Schema+".processed_messages")
		})
	}

	t.Run("DetectsSeqScan", func(t *testing.T) {
		conn, err := db.Pool.Acquire(t.Context())
		require.NoError(t, err)
		defer conn.Release()
		byText := &pgx.QueuedQuery{SQL: `SELECT outcome FROM processed_messages WHERE message_text = $1`, Arguments: []any{"evt_1"}}
		require.Contains(t, explain(t, conn, byText), "Seq Scan")
	})
}

// hotStatements are the store's statements as it sends them.
func hotStatements(t *testing.T, store dedupstore.Store) map[string]*pgx.QueuedQuery {
	t.Helper()
	limits := dedupstore.NewLimits(time.Second, time.Second)
	entry := dedup.Entry{MessageID: dedup.MessageID("evt_1"), Fingerprint: pgtype.Int8{Int64: 1, Valid: true}, Outcome: handler.Processed}
	var seen dedup.Seen
	b := &pgx.Batch{}
	store.QueueClaim(b, entry, dedupstore.Form{}, limits)
	store.QueueClaim(b, entry, dedupstore.Form{HasRow: true}, limits)
	store.QueueSeen(b, 1, entry.MessageID, &seen)
	primitive := &recordingTx{}
	_, err := store.Claim(t.Context(), primitive, "shipping", "evt_1")
	require.NoError(t, err)
	return map[string]*pgx.QueuedQuery{
		"claim_timed": b.QueuedQueries[0], "claim_timed_has_row": b.QueuedQueries[1], "seen": b.QueuedQueries[2], "claim": primitive.sent,
	}
}

// explain returns the plan of a prepared statement for its arguments.
func explain(t *testing.T, conn *pgxpool.Conn, q *pgx.QueuedQuery) string {
	t.Helper()
	const name = "explained"
	_, err := conn.Conn().Prepare(t.Context(), name, q.SQL)
	require.NoError(t, err)
	defer func() { require.NoError(t, conn.Conn().Deallocate(t.Context(), name)) }()
	rows, err := conn.Query(t.Context(), `EXPLAIN (VERBOSE) EXECUTE `+name+`(`+literals(q.Arguments)+`)`, pgx.QueryExecModeSimpleProtocol)
	require.NoError(t, err)
	lines, err := pgx.CollectRows(rows, pgx.RowTo[string])
	require.NoError(t, err)
	return strings.Join(lines, "\n")
}

// literals formats trusted arguments as SQL, because EXECUTE takes no
// parameters.
func literals(args []any) string {
	texts := make([]string, len(args))
	for i, arg := range args {
		switch arg := arg.(type) {
		case pgtype.Int8:
			texts[i] = fmt.Sprint(arg.Int64)
		case pgtype.Text:
			texts[i] = "NULL"
		default:
			texts[i] = fmt.Sprintf("'%v'", arg)
		}
	}
	return strings.Join(texts, ", ")
}

// recordingTx records the last statement.
type recordingTx struct {
	pgx.Tx
	sent *pgx.QueuedQuery
}

// Exec implements [pgx.Tx].
func (tx *recordingTx) Exec(_ context.Context, sql string, args ...any) (pgconn.CommandTag, error) {
	tx.sent = &pgx.QueuedQuery{SQL: sql, Arguments: args}
	return pgconn.NewCommandTag("INSERT 0 1"), nil
}

// recordingDB records the last query.
type recordingDB struct {
	*pgxpool.Pool
	sent string
}

// QueryRow implements [dedup.DB].
func (db *recordingDB) QueryRow(ctx context.Context, sql string, args ...any) pgx.Row {
	db.sent = sql
	return db.Pool.QueryRow(ctx, sql, args...)
}

// The statistics do not know a new consumer yet. Each SeenMany then read all its records.
func TestSeenMany_ReadsOnlyItsRecords(t *testing.T) {
	t.Parallel()

	db := pgtest.New(t)
	_, err := db.Pool.Exec(t.Context(), `ALTER TABLE processed_messages SET (autovacuum_enabled = false);
		INSERT INTO processed_messages (consumer_id, message_id, outcome) SELECT 1, gen_random_uuid(), 1 FROM generate_series(1, 5000);
		ANALYZE processed_messages;
		INSERT INTO processed_messages (consumer_id, message_id, outcome) SELECT 2, lpad(to_hex(n), 32, '0')::uuid, 1 FROM generate_series(1, 5000) AS n`)
	require.NoError(t, err)
	ids := make([]dedup.ID, 1000)
	ids[0][15] = 1 // the only one with a record
	for i := 1; i < len(ids); i++ {
		ids[i] = dedup.HashID(fmt.Append(nil, i))
	}
	tx, err := db.Pool.Begin(t.Context())
	require.NoError(t, err)
	defer func() { require.NoError(t, tx.Rollback(t.Context())) }()
	rowsRead := func() (n int) {
		require.NoError(t, tx.QueryRow(t.Context(), `
			SELECT seq_tup_read + idx_tup_fetch FROM pg_stat_xact_user_tables WHERE relid = 'processed_messages'::regclass`).Scan(&n))
		return n
	}
	before := rowsRead()

	seen, err := dedupstore.New(db.Schema).SeenMany(t.Context(), tx, 2, ids)

	require.NoError(t, err)
	require.Len(t, seen, 1)
	require.True(t, seen[ids[0]].Found)
	require.Less(t, rowsRead()-before, 10) // the planner may read a few rows too
}
