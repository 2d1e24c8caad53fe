package docs_test

import (
	"context"
	"crypto/rand"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit/release"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/schema"
)

// Checks "A copy for staging" in docs/operating/failover.md. The copy has production's timers, stored messages,
// events and destination. The relay's refusal names the recipe, which removes them and keeps the user's tables.
func TestStagingCopy(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	role := "semel_test_" + strings.ToLower(rand.Text())
	admin, err := pgx.Connect(t.Context(), services.Postgres(t))
	require.NoError(t, err)
	_, err = admin.Exec(t.Context(), "CREATE ROLE "+role)
	require.NoError(t, err)
	t.Cleanup(func() {
		ctx := context.WithoutCancel(t.Context())
		_, err := admin.Exec(ctx, "DROP ROLE "+role)
		require.NoError(t, err)
		require.NoError(t, admin.Close(ctx))
	})

	database := newDatabase(t)
	b := setup(t, database)
	b.exec(t, `CREATE TABLE orders AS SELECT 7 AS id; INSERT INTO semel.outbox_destination (destination) VALUES ('kafka orders')`)
	b.writeEvents(t, "7")
	in, err := inbox.New(b.pool, "renewals", handler.Skip, b.cfg)
	require.NoError(t, err)
	require.NoError(t, pgx.BeginFunc(t.Context(), b.pool, func(tx pgx.Tx) error {
		if _, err := in.StoreTx(t.Context(), tx, &handler.Message{ID: "evt_1"}); err != nil {
			return err
		}
		return inbox.NewTimers("", "renewals").Set(t.Context(), tx, inbox.Timer{ID: "renew:7", After: time.Hour})
	}))
	work := func() (n int) {
		require.NoError(t, b.pool.QueryRow(t.Context(),
			`SELECT (SELECT count(*) FROM semel.stored) + (SELECT count(*) FROM semel.outbox) + (SELECT count(*) FROM semel.outbox_destination)`,
			pgx.QueryExecModeExec).Scan(&n))
		return n
	}
	require.Equal(t, 4, work())

	semel := release.BuildCurrent(t, "../../cmd/semel")
	refusal, err := command(t, database, semel, "relay", "-kafka", strings.Join(services.Kafka(t), ","), "-topic", "staging.orders").CombinedOutput()
	require.Error(t, err)
	require.Contains(t, string(refusal), "docs/operating/failover.md#a-copy-for-staging")

	recipe := blocks(section(t, read(t, "docs/operating/failover.md"), "A copy for staging"), "sh")
	require.Len(t, recipe, 1)
	folder := t.TempDir()
	require.NoError(t, os.Symlink(semel, filepath.Join(folder, "semel")))
	path := "PATH=" + folder + string(os.PathListSeparator) + os.Getenv("PATH")

	// A terminal continues after a line has failed. Without STAGING_URL, no line may change the database of DATABASE_URL.
	for line := range strings.Lines(strings.TrimSpace(recipe[0])) {
		pasted := command(t, database, "bash", "-c", line)
		pasted.Env = append(pasted.Env, "STAGING_URL=", path)
		require.Error(t, pasted.Run(), line)
	}
	require.Equal(t, 4, work())

	shell := command(t, "dbname=not_staging", "bash", "-euo", "pipefail", "-c", strings.ReplaceAll(recipe[0], "shop", role))
	shell.Env = append(shell.Env, "STAGING_URL="+database, path)
	out, err := shell.CombinedOutput()
	require.NoError(t, err, "%s", out)

	require.Zero(t, work())
	conn, err := pgx.Connect(t.Context(), database)
	require.NoError(t, err)
	_, err = conn.Exec(t.Context(), "SELECT id FROM orders; SET ROLE "+role)
	require.NoError(t, err)
	require.NoError(t, schema.CheckAccess(t.Context(), conn, schema.Default, schema.Application))
	require.NoError(t, schema.CheckAccess(t.Context(), conn, schema.Default, schema.Relay))
	require.NoError(t, conn.Close(t.Context()))
}
