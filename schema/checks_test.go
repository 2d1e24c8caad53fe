package schema_test

import (
	"context"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/schema"
)

// setupUnchecked returns a schema at the last version without checks.
func setupUnchecked(t *testing.T) *testBundle {
	t.Helper()
	b := setup(t)
	_, err := schema.Up(t.Context(), b.pool, b.name, 8)
	require.NoError(t, err)
	return b
}

// Migrating repairs each edit and changes no other column. Afterwards the edit is refused.
func TestUp_RepairsAndRefusesEdits(t *testing.T) {
	t.Parallel()

	const past, future, now = `= '1000-01-01Z'`, `= '9999-01-01Z'`, `BETWEEN now() - interval '1 hour' AND now()`
	tests := []struct{ table, column, value, repaired, check string }{
		{"consumers", "purged_before", "'infinity'", future, "purged_before"},
		{"consumers", "purged_before", "'-infinity'", "IS NULL", "purged_before"},
		{"inbox_messages", "ready_at", "'infinity'", future, "finite_times"},
		{"inbox_messages", "ready_at", "'-infinity'", now, "finite_times"},
		{"inbox_messages", "stored_at", "'-infinity'", now, "finite_times"},
		{"inbox_messages", "first_failed_at", "'infinity'", now, "finite_times"},
		{"dead_letters", "count", "0", "= 1", "count"},
		{"dead_letters", "count", "9223372036854775807", "= 1e18", "count"},
		{"dead_letters", "errors", "'{a,NULL}'", `= '{a,""}'`, "errors"},
		{"dead_letters", "errors", "'{{a,b},{c,d}}'", "= '{a,b,c,d}'", "errors"},
		{"dead_letters", "resolved_at", "NULL", now, "resolved_at"},
		{"dead_letters", "redacted_at", "'infinity'", now, "redacted_at"},
		{"dead_letters", "redacted_at", "'0001-01-01Z'", now, "redacted_at"},
		{"calls", "created_at", "'-infinity'", past, "times"},
		{"calls", "updated_at", "'1999-01-01Z'", now, "times"},
		{"calls", "updated_at", "'infinity'", future, "times"},
		{"calls", "lease_until", "'infinity'", future, "times"},
		{"calls", "deadline", "'20000-01-01Z'", future, "times"},
		{"calls", "sent_first_at", "'0001-01-01Z'", past, "times"},
		{"calls", "sent_first_at", "'infinity'", future, "times"},
		{"calls", "epoch", "0", "= 1", "epoch"},
		{"calls", "epoch", "9223372036854775807", "= 1e18", "epoch"},
		{"relay_leases", "epoch", "-1", "= 0", "epoch"},
		{"relay_leases", "epoch", "9223372036854775807", "= 1e18", "epoch"},
	}
	b := setupUnchecked(t)
	b.exec(t, `
		INSERT INTO semel.consumers (id, name) SELECT n, n FROM generate_series(0, 63) AS n;
		INSERT INTO semel.inbox_messages (consumer_id, message_id, payload) SELECT id, gen_random_uuid(), 'p' FROM semel.consumers;
		INSERT INTO semel.dead_letters (consumer_id, message_id, payload, reason, state, resolved_at)
		SELECT id, gen_random_uuid(), 'p', 'permanent', 'resolved', '2020-01-01' FROM semel.consumers;
		INSERT INTO semel.calls (consumer_id, message_id, step, idempotency_key) SELECT id, gen_random_uuid(), 'pay', 'k' FROM semel.consumers;
		INSERT INTO semel.relay_leases (lo, hi) VALUES (256, 511), (-4, -1), (255, 255)`)
	number := map[string]string{"consumers": "id", "inbox_messages": "consumer_id", "dead_letters": "consumer_id", "calls": "consumer_id", "relay_leases": "lo / 4"}
	row := func(i int) string { return " WHERE " + number[tests[i].table] + " = $1" }
	edit := func(i int) string {
		return "UPDATE semel." + tests[i].table + " SET " + tests[i].column + " = " + tests[i].value + row(i)
	}
	otherColumns := func(i int) string {
		return query[string](t, b, "SELECT (to_jsonb(r) - $2::text)::text FROM semel."+tests[i].table+" AS r"+row(i), i, tests[i].column)
	}
	requireRefused := func(check, sql string, args ...any) {
		_, err := b.pool.Exec(t.Context(), schema.Qualify(sql, b.name), args...)
		var refused *pgconn.PgError
		require.ErrorAs(t, err, &refused, sql)
		require.Equal(t, check, refused.ConstraintName, sql)
	}
	before := make([]string, len(tests))
	for i := range tests {
		b.exec(t, edit(i), i)
		before[i] = otherColumns(i)
	}

	_, err := schema.Up(t.Context(), b.pool, b.name, 10)

	require.NoError(t, err)
	for i, tt := range tests {
		require.True(t, query[bool](t, b, "SELECT "+tt.column+" "+tt.repaired+" FROM semel."+tt.table+row(i), i), edit(i))
		require.Equal(t, before[i], otherColumns(i), edit(i))
		requireRefused(tt.table+"_"+tt.check+"_check", edit(i), i)
	}
	require.Equal(t, 64, query[int](t, b, `SELECT count(*) FROM semel.relay_leases`))
	requireRefused("relay_leases_lo_check", `INSERT INTO semel.relay_leases (lo, hi) VALUES (256, 511)`)
	require.Zero(t, query[int](t, b, `SELECT count(*) FROM pg_constraint WHERE NOT convalidated AND connamespace = to_regnamespace(quote_ident($1))`, b.name))
}

// A worker uses the tables in the opposite order of migration 9. Neither fails.
func TestUp_AddsChecksBesideAWorker(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setupUnchecked(t)
	worker, err := b.pool.Begin(t.Context())
	require.NoError(t, err)
	defer func() { _ = worker.Rollback(context.WithoutCancel(t.Context())) }()
	_, err = worker.Exec(t.Context(), schema.Qualify(`DELETE FROM semel.calls`, b.name))
	require.NoError(t, err)

	impatient, err := b.pool.Acquire(t.Context())
	require.NoError(t, err)
	defer impatient.Release()
	_, err = impatient.Exec(t.Context(), `SET lock_timeout = 50`)
	require.NoError(t, err)
	_, err = schema.Up(t.Context(), impatient, b.name, 9)
	require.ErrorContains(t, err, "a long transaction uses the tables")

	migrated := make(chan error, 1)
	go func() {
		_, err := schema.Up(t.Context(), b.pool, b.name, 10)
		migrated <- err
	}()
	testkit.Await(t, "a wait for the lock on calls", func() bool {
		return query[bool](t, b, `SELECT count(*) > 0 FROM pg_locks WHERE NOT granted AND relation = to_regclass(quote_ident($1) || '.calls')`, b.name)
	})
	_, err = worker.Exec(t.Context(), schema.Qualify(`DELETE FROM semel.inbox_messages`, b.name))
	require.NoError(t, err)
	require.NoError(t, worker.Commit(t.Context()))
	require.NoError(t, <-migrated)
}

func TestOutboxWrite_NonstandardStrings(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.up(t)
	b.pool.Reset() // the migrating session has compiled the function
	if query[int](t, b, `SELECT current_setting('server_version_num')::int`) >= 190000 {
		t.Skip("PostgreSQL 19 has no nonstandard strings")
	}

	b.exec(t, `SET LOCAL standard_conforming_strings = off;
		SELECT semel.outbox_write('order', '1', 'Paid', '{}', '{"occurred-at": "2026-03-01T12:00:00.5Z"}')`)

	require.True(t, query[bool](t, b, `SELECT occurred_at = '2026-03-01T12:00:00.5Z' FROM semel.outbox`))
}
