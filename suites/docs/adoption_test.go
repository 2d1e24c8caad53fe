package docs_test

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/services"
)

// The documented steps import handled ids, and later remove only Semel's schema.
func TestStart_AddAndRemove(t *testing.T) {
	t.Parallel()
	services.Long(t)

	database := newDatabase(t)
	conn, err := pgx.Connect(t.Context(), database)
	require.NoError(t, err)
	defer conn.Close(t.Context()) //nolint:errcheck // the database is dropped next
	do := func(sql string) {
		t.Helper()
		_, err := conn.Exec(t.Context(), sql)
		require.NoError(t, err)
	}
	count := func(sql string) (n int) {
		t.Helper()
		require.NoError(t, conn.QueryRow(t.Context(), sql, pgx.QueryExecModeExec).Scan(&n))
		return n
	}
	run := func(name string, args ...string) string {
		t.Helper()
		out, err := command(t, database, name, args...).CombinedOutput()
		require.NoError(t, err, "%s", out)
		return string(out)
	}
	page := read(t, "docs/guides/adopting.md")
	imports := blocks(section(t, page, "4. Cut over serially"), "sh")
	webhookImports := blocks(section(t, page, "A webhook endpoint"), "sh")
	commands := blocks(section(t, page, "Removing Semel"), "sh")
	require.Len(t, imports, 1)
	require.Len(t, webhookImports, 1)
	require.Len(t, commands, 1)

	// Text ids and UUIDs are stored differently, so import one of each.
	do(`CREATE TABLE handled_events (event_id text PRIMARY KEY)`)
	do(`INSERT INTO handled_events VALUES ('evt_1'), ('0191e2a0-0000-7abc-8000-0123456789ab')`)
	do(`CREATE TABLE stripe_events AS SELECT 'evt_7' AS event_id`)
	do(`CREATE TABLE shipments (order_id bigint NOT NULL)`)

	run("go", "run", "./cmd/semel", "migrate", "up")
	// The consumer of examples/first is named "shipping".
	for _, line := range []string{strings.Replace(imports[0], "transfers", "shipping", 1), webhookImports[0]} {
		run("go", append([]string{"run", "./cmd/semel"}, strings.Fields(line)[1:]...)...)
	}
	require.Equal(t, 1, count(`SELECT count(*) FROM semel.processed WHERE consumer_id = semel.consumer_id('billing') AND message = 'stripe:evt_7'`))
	require.Equal(t, 2, count(`SELECT count(*) FROM semel.processed WHERE consumer_id = semel.consumer_id('shipping') AND message IN (SELECT event_id FROM handled_events)`))
	require.Equal(t, "duplicate\nduplicate\n", run("go", "run", "-C", "examples", "./first"), "evt_1 was handled before")
	require.Zero(t, count(`SELECT count(*) FROM shipments`))

	for line := range strings.Lines(commands[0]) {
		line, _, _ = strings.Cut(strings.TrimSpace(line), " #")
		if sql, ok := strings.CutPrefix(line, `psql "$DATABASE_URL" -c '`); ok {
			do(strings.TrimSuffix(sql, "'"))
			continue
		}
		args := strings.Fields(line)
		require.Equal(t, "semel", args[0], line)
		out, err := command(t, database, "go", append([]string{"run", "./cmd/semel"}, args[1:]...)...).CombinedOutput()
		if strings.Contains(line, "down") && !strings.Contains(line, "-yes") {
			require.Error(t, err, "%s must be a dry run", line)
			require.Contains(t, string(out), "drops, with all rows")
			continue
		}
		require.NoError(t, err, "%s: %s", line, out)
	}
	require.Zero(t, count(`SELECT count(*) FROM pg_namespace WHERE nspname = 'semel'`))
	require.Equal(t, 2, count(`SELECT count(*) FROM handled_events`))
}

// The two sides of the difference in the guide are the code of the example's two versions.
func TestAdopting_DifferencesAreTheExample(t *testing.T) {
	t.Parallel()

	differences := blocks(read(t, "docs/guides/adopting.md"), "diff")
	require.Len(t, differences, 1)
	for version, mark := range map[string]byte{"before": '-', "after": '+'} {
		var side strings.Builder
		for line := range strings.Lines(differences[0]) {
			if line[0] == ' ' || line[0] == mark {
				side.WriteString(line[1:])
			}
		}
		require.Contains(t, withoutComments(read(t, "examples/adopting/"+version+"/handler.go")), withoutComments(side.String()))
	}
}

// command returns a command that runs in root, with DATABASE_URL set.
func command(t *testing.T, database, name string, args ...string) *exec.Cmd {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), name, args...)
	cmd.Dir = root
	cmd.Env = append(os.Environ(), "DATABASE_URL="+database)
	return cmd
}
