package main_test

import (
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/schema"
)

func TestMigrate(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	db := pgtest.New(t)
	status := func() string {
		return regexp.MustCompile(`\d{4}-\d\d-\d\d \d\d:\d\d:\d\dZ`).ReplaceAllString(mustRun(t, db, "migrate", "status"), "DATE")
	}
	named := func(text string) string { return strings.ReplaceAll(text, db.Schema, "SCHEMA") }

	require.Equal(t, "schema \"SCHEMA\" is up to date\n", named(mustRun(t, db, "migrate", "up")))
	requireGolden(t, "status.txt", status())

	// Without -yes, migrate down only lists the objects to drop.
	r := semel(t, db.URL, "migrate", "down", "-to", "0", "-schema", db.Schema)
	require.Equal(t, 1, r.code)
	require.Equal(t, "semel: nothing was done: add -yes to do it\n", r.stderr)
	requireGolden(t, "down.txt", named(r.stdout))
	require.NoError(t, schema.Check(t.Context(), db.Pool, db.Schema))

	requireGolden(t, "down_done.txt", named(mustRun(t, db, "migrate", "down", "-to", "0", "-yes")))
	require.ErrorIs(t, schema.Check(t.Context(), db.Pool, db.Schema), schema.ErrOutdated)
	require.Equal(t, "schema \"SCHEMA\" is at version 0 already\n", named(mustRun(t, db, "migrate", "down", "-to", "0", "-yes")))
	requireGolden(t, "status_empty.txt", status())
	requireGolden(t, "status_empty.json", mustRun(t, db, "migrate", "status", "-json"))

	r = semel(t, db.URL, "dlq", "list", "-schema", db.Schema)
	require.Equal(t, 1, r.code)
	require.Contains(t, r.stderr, "run `semel migrate up -schema")

	requireGolden(t, "up.txt", mustRun(t, db, "migrate", "up"))
	require.NoError(t, schema.Check(t.Context(), db.Pool, db.Schema))
}

// Migrations with out-of-range timestamps still count as applied.
func TestMigrate_OutOfRangeTimes(t *testing.T) {
	t.Parallel()

	db := pgtest.New(t)
	_, err := db.Pool.Exec(t.Context(), `UPDATE schema_migrations SET applied_at = CASE version WHEN 3 THEN '-infinity' WHEN 4 THEN '20000-01-01 00:00Z' ELSE 'infinity' END::timestamptz WHERE version >= 3`)
	require.NoError(t, err)

	status := mustRun(t, db, "migrate", "status")
	require.Regexp(t, `add_purge_turns +1 +time unknown\n`, status)
	require.Regexp(t, `create_inbox +1 +20000-01-01 00:00:00Z\n`, status)
	require.NotContains(t, status, "not yet")
	require.Contains(t, mustRun(t, db, "migrate", "status", "-json"), `"applied": true,
    "applied_at": null,`)
	r := semel(t, db.URL, "migrate", "down", "-to", "2", "-schema", db.Schema)
	require.Equal(t, "semel: nothing was done: add -yes to do it\n", r.stderr)
	require.Contains(t, r.stdout, "reverting from version "+strconv.Itoa(schema.Version)+" to 2 drops")
}

// The printed SQL runs unmodified and produces a valid schema.
func TestMigratePrint(t *testing.T) {
	t.Parallel()

	db := pgtest.New(t)
	run := func(sql string) {
		var results []*pgconn.Result
		conn, err := db.Pool.Acquire(t.Context())
		require.NoError(t, err)
		defer conn.Release()
		results, err = conn.Conn().PgConn().Exec(t.Context(), sql).ReadAll()
		require.NoError(t, err)
		require.NotEmpty(t, results)
	}

	run(mustRun(t, db, "migrate", "print", "-down"))
	require.ErrorIs(t, schema.Check(t.Context(), db.Pool, db.Schema), schema.ErrOutdated)
	run(mustRun(t, db, "migrate", "print"))
	require.NoError(t, schema.Check(t.Context(), db.Pool, db.Schema))
	require.Equal(t, "", mustRun(t, db, "migrate", "print", "-from", strconv.Itoa(schema.Version)))
}

// An older program lists newer migrations and reports whether it is compatible.
func TestMigrateStatus_NewerSchema(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	tests := []struct {
		name   string
		oldest int
		says   string
		code   int // of semel dlq list
	}{
		{name: "MayRun", oldest: 1, says: "newer than this program, which is built for version " + strconv.Itoa(schema.Version) + " and may run on it\n"},
		{name: "MustNotRun", oldest: 99, says: "and must not run on it: deploy a newer one\n", code: 1},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			db := pgtest.New(t)
			_, err := db.Pool.Exec(t.Context(), `INSERT INTO schema_migrations (version, name, oldest_binary) VALUES (99, 'from_the_future', $1)`, tt.oldest)
			require.NoError(t, err)

			status := mustRun(t, db, "migrate", "status")
			require.Regexp(t, `(?m)^99 +from_the_future +`+strconv.Itoa(tt.oldest)+` +\d`, status)
			require.Contains(t, status, tt.says)
			require.Contains(t, mustRun(t, db, "migrate", "status", "-json"), `"from_the_future"`)
			require.Contains(t, mustRun(t, db, "migrate", "up"), "is up to date")

			r := semel(t, db.URL, "migrate", "down", "-to", "0", "-yes", "-schema", db.Schema)
			require.Equal(t, 1, r.code)
			require.Contains(t, r.stderr, "use the newer program")
			r = semel(t, db.URL, "dlq", "list", "-schema", db.Schema)
			require.Equal(t, tt.code, r.code, r.stderr)
		})
	}
}

// The preview of semel migrate down reads the SQL by its lines. It would omit a column that is dropped in another layout.
func TestMigrate_EachDropHasItsOwnLine(t *testing.T) {
	t.Parallel()

	var sql strings.Builder
	require.NoError(t, schema.Print(&sql, "semel", schema.Version, 0))

	require.Contains(t, sql.String(), "DROP COLUMN")
	for line := range strings.Lines(sql.String()) {
		require.NotContains(t, strings.TrimPrefix(line, "    DROP COLUMN "), "DROP COLUMN", "give it its own line, indented by four spaces")
	}
}
