package docs_test

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/schema"
)

func TestStart_FirstProgram(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	database := newDatabase(t)
	run := func(name string, args ...string) string {
		out, err := command(t, database, name, args...).CombinedOutput()
		require.NoError(t, err, "%s", out)
		return regexp.MustCompile(`(?m)^go: downloading .*\n`).ReplaceAllString(string(out), "")
	}

	require.Regexp(t, fmt.Sprintf(`^(applied \d+ \w+\n){%d}$`, schema.Version), run("go", "run", "./cmd/semel", "migrate", "up"))
	createTable(t, database, read(t, "examples/first/main.go"))
	require.Equal(t, "processed\nduplicate\n", run("go", "run", "-C", "examples", "./first"))
	require.Equal(t, "duplicate\nduplicate\n", run("go", "run", "-C", "examples", "./first"), "second run")
	require.Equal(t, "no dead letters\n", run("go", "run", "./cmd/semel", "dlq", "list"))
}

// createTable runs the first psql command of a page or a comment.
func createTable(t *testing.T, database, page string) {
	t.Helper()
	_, command, found := strings.Cut(page, "psql \"$DATABASE_URL\" -c '")
	require.True(t, found, "the page has no psql command")
	sql, _, _ := strings.Cut(command, "'\n")
	conn, err := pgx.Connect(t.Context(), database)
	require.NoError(t, err)
	_, err = conn.Exec(t.Context(), sql)
	require.NoError(t, err)
	require.NoError(t, conn.Close(t.Context()))
}

// newDatabase creates a temporary database and returns its URL. The documented
// commands use the default schema, so tests cannot share a database.
func newDatabase(t *testing.T) string {
	t.Helper()
	base, err := url.Parse(services.Postgres(t))
	if err != nil || !strings.HasPrefix(base.Scheme, "postgres") {
		services.Unsuitable(t, "SEMEL_TEST_DATABASE_URL is not in URL form")
	}
	admin, err := pgx.Connect(t.Context(), base.String())
	require.NoError(t, err)
	name := "semel_docs_" + strings.ToLower(rand.Text()[:16])
	_, err = admin.Exec(t.Context(), "CREATE DATABASE "+name+" ENCODING 'UTF8' TEMPLATE template0")
	var pg *pgconn.PgError
	if errors.As(err, &pg) && pg.Code == "42501" {
		require.NoError(t, admin.Close(t.Context()))
		services.Unsuitable(t, "the role of SEMEL_TEST_DATABASE_URL may not create databases")
	}
	require.NoError(t, err)
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute) // DROP DATABASE waits for a checkpoint
		defer cancel()
		_, err := admin.Exec(ctx, "DROP DATABASE "+name+" WITH (FORCE)")
		require.NoError(t, err)
		require.NoError(t, admin.Close(ctx))
	})
	_, err = admin.Exec(t.Context(), "ALTER DATABASE "+name+" SET search_path = public") // the role may be named semel
	require.NoError(t, err)
	base.Path = "/" + name
	return base.String()
}
