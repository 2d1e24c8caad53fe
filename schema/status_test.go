package schema_test

import (
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/schema"
)

func TestCheck(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	tests := []struct {
		name  string
		setup string // SQL to run on the migrated schema
		want  error
		text  string
	}{
		{name: "Migrated"},
		{name: "NewerButFine", setup: `INSERT INTO semel.schema_migrations VALUES (99, 'add_column', 1)`},
		{
			name: "TooNew", setup: `INSERT INTO semel.schema_migrations VALUES (99, 'drop_column', 99)`,
			want: schema.ErrTooNew, text: "migration 99 (drop_column) needs a program built for version 99 or newer",
		},
		{name: "Older", setup: `DELETE FROM semel.schema_migrations WHERE version > 1`, want: schema.ErrOutdated, text: "run `semel migrate up -schema "},
		{name: "NoTables", setup: `DROP TABLE semel.schema_migrations`, want: schema.ErrOutdated, text: "it has no tables"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			b.up(t)
			if tt.setup != "" {
				b.exec(t, tt.setup)
			}

			err := schema.Check(t.Context(), b.pool, b.name)

			if tt.want == nil {
				require.NoError(t, err)
				return
			}
			require.ErrorIs(t, err, tt.want)
			require.ErrorContains(t, err, tt.text)
		})
	}
}

func TestCheck_NoSchema(t *testing.T) {
	t.Parallel()

	b := setup(t)

	require.ErrorIs(t, schema.Check(t.Context(), b.pool, b.name), schema.ErrOutdated)
	require.ErrorIs(t, schema.Check(t.Context(), b.pool, "a\x00b"), schema.ErrName)
}

func TestCheck_LeavesTheConnectionUsable(t *testing.T) {
	t.Parallel()

	b := setup(t)
	conn, err := pgx.ConnectConfig(t.Context(), b.pool.Config().ConnConfig)
	require.NoError(t, err)
	defer conn.Close(t.Context()) //nolint:errcheck // test cleanup

	require.Error(t, schema.Check(t.Context(), conn, b.name))

	require.Equal(t, byte('I'), conn.PgConn().TxStatus())
	require.NoError(t, conn.Ping(t.Context()))
}

func TestCheck_WithoutPrivilege(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.up(t)
	quoted := pgx.Identifier{b.name}.Sanitize()
	unprivileged, role := b.asRole(t)

	err := schema.Check(t.Context(), unprivileged, b.name)
	require.ErrorIs(t, err, schema.ErrForbidden)
	require.ErrorContains(t, err, "GRANT USAGE ON SCHEMA "+quoted)
	require.ErrorContains(t, err, "semel migrate grants", "the two grants alone let no relay or consumer start")

	reader, _ := b.asRole(t, "GRANT USAGE ON SCHEMA "+quoted, "GRANT SELECT ON semel.schema_migrations")
	require.NoError(t, schema.Check(t.Context(), reader, b.name))

	err = schema.CheckAccess(t.Context(), unprivileged, b.name, schema.Application)
	require.ErrorIs(t, err, schema.ErrForbidden)
	require.ErrorContains(t, err, "GRANT USAGE ON SCHEMA "+quoted+` TO "`+role+`"`)
	require.ErrorContains(t, err, "GRANT UPDATE ON "+quoted+`.processed_messages TO "`+role+`"`)

	require.NoError(t, schema.CheckAccess(t.Context(), b.pool, b.name, schema.Application))
	b.exec(t, "DROP TABLE semel.consumers CASCADE")
	require.ErrorContains(t, schema.CheckAccess(t.Context(), b.pool, b.name, schema.Application), "table "+quoted+".consumers is missing")
}

// Row security hides the applied migrations from the service's role. Every
// function names that cause, and none asks for a migration.
func TestCheck_RowSecurity(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.up(t)
	quoted := pgx.Identifier{b.name}.Sanitize()
	service, _ := b.asRole(t, "GRANT USAGE ON SCHEMA "+quoted, "GRANT ALL ON ALL TABLES IN SCHEMA "+quoted)
	b.exec(t, `ALTER TABLE semel.schema_migrations ENABLE ROW LEVEL SECURITY`)
	requireNamed := func() {
		t.Helper()
		_, statusErr := schema.Status(t.Context(), service, b.name)
		_, upErr := schema.Up(t.Context(), service, b.name, 0)
		_, downErr := schema.Down(t.Context(), service, b.name, 0)
		for _, err := range []error{schema.Check(t.Context(), service, b.name), statusErr, upErr, downErr} {
			require.ErrorIs(t, err, schema.ErrForbidden)
			require.ErrorContains(t, err, "row security hides")
			require.NotContains(t, err.Error(), "migrate up")
		}
	}

	requireNamed()
	b.exec(t, `CREATE POLICY tenant ON semel.schema_migrations USING (current_setting('shop.tenant', true) = name)`)
	requireNamed()

	b.exec(t, `CREATE POLICY everyone ON semel.schema_migrations USING (true)`)
	require.NoError(t, schema.Check(t.Context(), service, b.name))
}

// Row security hides another table, so a relay would find no event. The
// check of the privileges names the table until a policy admits the role.
func TestCheckAccess_RowSecurity(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.up(t)
	quoted := pgx.Identifier{b.name}.Sanitize()
	relay, role := b.asRole(t, "GRANT USAGE ON SCHEMA "+quoted, "GRANT ALL ON ALL TABLES IN SCHEMA "+quoted, "GRANT ALL ON ALL SEQUENCES IN SCHEMA "+quoted)
	b.exec(t, `ALTER TABLE semel.outbox ENABLE ROW LEVEL SECURITY;
		CREATE POLICY writers ON semel.outbox FOR INSERT WITH CHECK (true);
		CREATE POLICY others ON semel.outbox TO pg_monitor USING (true)`)

	err := schema.CheckAccess(t.Context(), relay, b.name, schema.Relay)

	require.ErrorIs(t, err, schema.ErrForbidden)
	require.ErrorContains(t, err, "row security denies SELECT on "+quoted+".outbox")
	require.NoError(t, schema.CheckAccess(t.Context(), b.pool, b.name, schema.Relay), "the owner is exempt")
	b.exec(t, `CREATE POLICY relay ON semel.outbox TO `+pgx.Identifier{role}.Sanitize()+` USING (true)`)
	require.NoError(t, schema.CheckAccess(t.Context(), relay, b.name, schema.Relay))
}

// CheckAccess accepts a role with only the mandatory privileges.
func TestCheckAccess_OfAConsumer(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.up(t)
	consumer, _ := b.asRole(t,
		"GRANT USAGE ON SCHEMA "+pgx.Identifier{b.name}.Sanitize(),
		"GRANT SELECT, INSERT ON semel.consumers", "GRANT SELECT, INSERT, UPDATE ON semel.processed_messages, semel.dead_letters",
		"GRANT SELECT, INSERT, UPDATE, DELETE ON semel.inbox_messages, semel.attempt_journal")

	require.NoError(t, schema.CheckAccess(t.Context(), consumer, b.name, schema.Application))
}

func TestStatus(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	status, err := schema.Status(t.Context(), b.pool, b.name)
	require.NoError(t, err)
	require.Len(t, status, schema.Version)
	require.Zero(t, status[0].AppliedAt)

	b.up(t)
	b.exec(t, `INSERT INTO semel.schema_migrations VALUES (99, 'from_the_future', 7), (0, 'by_hand', 0)`)
	status, err = schema.Status(t.Context(), b.pool, b.name)

	require.NoError(t, err)
	require.Equal(t, 1, status[0].Version)
	require.Equal(t, "create_tables", status[0].Name)
	require.Equal(t, 1, status[0].OldestBinary)
	require.WithinDuration(t, time.Now(), status[0].AppliedAt, time.Hour)
	last := status[len(status)-1]
	require.Equal(t, []any{99, "from_the_future", 7}, []any{last.Version, last.Name, last.OldestBinary})
}

// A database from pg_dump --schema-only has the tables without their rows. Check said
// that it had no tables, and Up failed because they existed. Both name the cause and the remedy.
func TestSchemaOnlyDump(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	b.up(t)
	b.exec(t, `TRUNCATE semel.schema_migrations, semel.relay_leases`)

	_, upErr := schema.Up(t.Context(), b.pool, b.name, 0)

	for _, err := range []error{upErr, schema.Check(t.Context(), b.pool, b.name)} {
		require.ErrorContains(t, err, "pg_dump --schema-only")
		require.ErrorContains(t, err, "copy the rows of schema_migrations and relay_leases")
		require.ErrorIs(t, err, schema.ErrOutdated)
	}
}
