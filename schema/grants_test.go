package schema_test

import (
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/schema"
)

// grants returns the statements for a role, one each.
func (b *testBundle) grants(t *testing.T, kind schema.Role, role string) []string {
	t.Helper()
	var sql strings.Builder
	require.NoError(t, schema.Grants(&sql, b.name, kind, role))
	var statements []string
	for line := range strings.Lines(sql.String()) {
		if strings.HasPrefix(line, "GRANT ") {
			statements = append(statements, line)
		}
	}
	return statements
}

// withGrants returns a pool whose database role has only the privileges from
// Grants.
func (b *testBundle) withGrants(t *testing.T, kind schema.Role) (pool *pgxpool.Pool, role string) {
	t.Helper()
	b.exec(t, "REVOKE EXECUTE ON ALL FUNCTIONS IN SCHEMA "+pgx.Identifier{b.name}.Sanitize()+" FROM PUBLIC")
	pool, role = b.asRole(t)
	for _, grant := range b.grants(t, kind, role) {
		_, err := b.pool.Exec(t.Context(), grant)
		require.NoError(t, err, grant)
	}
	return pool, role
}

// refused requires a permission error from each statement.
func (b *testBundle) refused(t *testing.T, pool *pgxpool.Pool, statements ...string) {
	t.Helper()
	for _, sql := range statements {
		_, err := pool.Exec(t.Context(), schema.Qualify(sql, b.name))
		var pg *pgconn.PgError
		require.ErrorAs(t, err, &pg, sql)
		require.Equal(t, "42501", pg.Code, sql)
	}
}

// ddl lists statements that no role may run.
var ddl = [...]string{
	`CREATE TABLE semel.mine (id int)`,
	`ALTER TABLE semel.processed_messages ADD COLUMN mine int`,
	`DROP TABLE semel.processed_messages`,
	`DROP INDEX semel.dead_letters_id_idx`,
	`DROP VIEW semel.dead`,
	`TRUNCATE semel.dead_letters`,
	`DELETE FROM semel.consumers`,
	`INSERT INTO semel.schema_migrations VALUES (2, 'mine', 1)`,
	`UPDATE semel.schema_migrations SET oldest_binary = 9`,
}

// Package inbox tests that these privileges are sufficient.
func TestGrants_Application(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.up(t)
	app, role := b.withGrants(t, schema.Application)
	b.refused(t, app, ddl[:]...)
	b.refused(t, app, `UPDATE semel.consumers SET name = 'mine'`, `SELECT FROM semel.dead`, `SELECT FROM semel.processed`, `SELECT FROM semel.stored`)
	b.requireAllChecked(t, app, schema.Application, role)
}

// The tests of cmd/semel show that these privileges are sufficient.
func TestGrants_Operator(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.up(t)
	operator, _ := b.withGrants(t, schema.Operator)

	for _, sql := range []string{
		`SELECT * FROM semel.dead`,
		`SELECT * FROM semel.processed`,
		`SELECT semel.consumer_id('shipping'), semel.message_id('evt_1'), semel.fingerprint('a', 'b'), semel.outcome_name(1::smallint), semel.as_text('a')`,
	} {
		_, err := operator.Exec(t.Context(), schema.Qualify(sql, b.name))
		require.NoError(t, err, sql)
	}
	b.refused(t, operator, ddl[:]...)
	b.refused(t, operator,
		`INSERT INTO semel.consumers (id, name) VALUES (1, 'mine')`,
		`INSERT INTO semel.processed_messages (message_id, consumer_id, outcome) VALUES (gen_random_uuid(), 1, 1)`,
		`UPDATE semel.processed_messages SET outcome = 3`,
		`DELETE FROM semel.processed_messages`,
		`UPDATE semel.consumers SET purged_before = now()`,
		`UPDATE semel.dead_letters SET state = 'discarded'`,
		`INSERT INTO semel.dead_letters (consumer_id, message_id, reason) VALUES (1, gen_random_uuid(), 'permanent')`)
}

// Package outbox tests that these privileges are sufficient.
func TestGrants_Relay(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.up(t)
	relay, role := b.withGrants(t, schema.Relay)

	b.requireAllChecked(t, relay, schema.Relay, role)
	b.refused(t, relay, `CREATE TABLE semel.mine (id int)`, `DROP TABLE semel.outbox`, `TRUNCATE semel.outbox`,
		`INSERT INTO semel.outbox (id, aggregatetype, aggregateid, type) VALUES (gen_random_uuid(), 'a', 'b', 'c')`,
		`DELETE FROM semel.relay_leases`, `SELECT FROM semel.processed_messages`, `SELECT FROM semel.dead_letters`)
}

// requireAllChecked revokes each mandatory grant in turn and requires that the
// startup check fails.
func (b *testBundle) requireAllChecked(t *testing.T, pool *pgxpool.Pool, kind schema.Role, role string) {
	t.Helper()
	check := func() error {
		if err := schema.Check(t.Context(), pool, b.name); err != nil {
			return err
		}
		return schema.CheckAccess(t.Context(), pool, b.name, kind)
	}
	require.NoError(t, check())
	for _, grant := range b.grants(t, kind, role) {
		switch {
		case strings.Contains(grant, "FUNCTION"),
			kind == schema.Application && (strings.Contains(grant, ".outbox ") || strings.Contains(grant, ".calls ") || strings.Contains(grant, ".key_versions ") || strings.Contains(grant, ".responses ") || strings.HasPrefix(grant, "GRANT DELETE") || strings.Contains(grant, "(purged_before, ")):
			continue // not every application writes events, calls, guards versions, has an API, or purges
		case strings.Contains(grant, ".activity_"):
			continue // a program works without its records
		case strings.Contains(grant, ".dead_letter_") || strings.Contains(grant, ".decisions ") || strings.Contains(grant, "(paused_at, ") || strings.Contains(grant, "(retired_at)"):
			continue // only an operator's commands use them
		case strings.Contains(grant, "(bucket_first, "):
			continue // only a source with buckets needs it, and refuses to start without it
		case strings.Contains(grant, ".partition_offsets ") || strings.Contains(grant, ".losses "):
			continue // a consumer warns that losses go unnoticed
		case strings.Contains(grant, ".rates "):
			continue // only a program with MaxRate needs it
		case kind == schema.Application && strings.Contains(grant, ".timers "):
			continue // a worker warns, and handles all other messages
		case kind == schema.Application && strings.Contains(grant, "_seq TO "):
			continue // a role of an earlier release lacks them
		case kind == schema.Relay && strings.Contains(grant, ".archive_batches "):
			continue // not every relay archives
		}
		revoke := strings.Replace(strings.Replace(grant, "GRANT ", "REVOKE ", 1), " TO ", " FROM ", 1)
		_, err := b.pool.Exec(t.Context(), revoke)
		require.NoError(t, err, revoke)
		require.ErrorIs(t, check(), schema.ErrForbidden, revoke)
		_, err = b.pool.Exec(t.Context(), grant)
		require.NoError(t, err)
	}
	require.NoError(t, check())
}

func TestGrants_Refused(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name   string
		schema string
		kind   schema.Role
		role   string
		want   error
	}{
		{name: "Schema", schema: "a\nb", kind: schema.Application, role: "app", want: schema.ErrName},
		{name: "UnknownRole", kind: "owner", role: "app", want: schema.ErrRole},
		{name: "NoName", kind: schema.Application, want: schema.ErrRole},
		{name: "NameTooLong", kind: schema.Application, role: strings.Repeat("x", 64), want: schema.ErrRole},
		{name: "NameWithLineEnd", kind: schema.Relay, role: "app\nDROP TABLE x;", want: schema.ErrRole},
		{name: "NameNotUTF8", kind: schema.Application, role: "\xff", want: schema.ErrRole},
		{name: "ReservedPublic", kind: schema.Application, role: "public", want: schema.ErrRole},
		{name: "ReservedNone", kind: schema.Application, role: "none", want: schema.ErrRole},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			var sql strings.Builder

			err := schema.Grants(&sql, tt.schema, tt.kind, tt.role)

			require.ErrorIs(t, err, tt.want)
			require.Empty(t, sql.String())
		})
	}
}

// A program passed a misspelled role. No privilege was checked, so the check passed for any database role.
func TestCheckAccess_UnknownRole(t *testing.T) {
	t.Parallel()

	b := setup(t)

	for _, role := range []schema.Role{"Application", ""} {
		require.ErrorIs(t, schema.CheckAccess(t.Context(), b.pool, b.name, role), schema.ErrRole)
	}
}
