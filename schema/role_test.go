package schema_test

import (
	"context"
	"crypto/rand"
	"io"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/schema"
)

// PostgreSQL looks for a role's tables in the schema with that role's name first. Once Semel has created
// such a schema, a migration tool no longer finds its version table, and creates all tables again, empty.
// So each way to create the schema refuses that, and lets the similar correct setups pass.
func TestCreateSchema_WithTheNameOfTheRole(t *testing.T) {
	t.Parallel()

	const defaultPath = `"$user", public`
	printed := func(write func(io.Writer, string, int, int) error) func(*testing.T, *pgx.Conn, string) error {
		return func(t *testing.T, conn *pgx.Conn, name string) error {
			var script strings.Builder
			require.NoError(t, write(&script, name, 0, 1))
			up, _, _ := strings.Cut(script.String(), "-- +goose Down")
			_, err := conn.Exec(t.Context(), up)
			return err
		}
	}
	ways := map[string]func(*testing.T, *pgx.Conn, string) error{
		"Up": func(t *testing.T, conn *pgx.Conn, name string) error {
			_, err := schema.Up(t.Context(), conn, name, 1)
			return err
		},
		"Print": printed(schema.Print), "Goose": printed(schema.Goose.Print), "GolangMigrate": printed(schema.GolangMigrate.Print),
	}
	tests := []struct {
		name, path           string
		exists, hasOtherName bool
		wantRefusal          bool
	}{
		{name: "DefaultPath", path: defaultPath, wantRefusal: true},
		{name: "UnquotedPath", path: ` $USER,public`, wantRefusal: true},
		{name: "ExplicitPath", path: "public"},
		{name: "EmptyPath", path: ""},
		{name: "OwnSchemaLast", path: `public, "$user"`},
		{name: "SimilarName", path: `"$users", public`},
		{name: "ExistingSchema", path: defaultPath, exists: true},
		{name: "OtherSchemaName", path: defaultPath, hasOtherName: true},
	}
	for way, migrate := range ways {
		for _, tt := range tests {
			t.Run(way+"/"+tt.name, func(t *testing.T) {
				t.Parallel()

				b := setup(t)
				role := b.name
				if tt.hasOtherName {
					role = "semel_test_" + rand.Text()
				}
				conn := b.connectAs(t, role, tt.path)
				if tt.exists {
					b.exec(t, "CREATE SCHEMA AUTHORIZATION "+pgx.Identifier{role}.Sanitize())
				}

				err := migrate(t, conn, b.name)

				if !tt.wantRefusal {
					require.NoError(t, err)
					return
				}
				require.ErrorContains(t, err, "ALTER ROLE "+pgx.Identifier{role}.Sanitize()+" SET search_path = public")
				require.Zero(t, query[int](t, b, `SELECT count(*) FROM pg_namespace WHERE nspname = $1`, b.name))
			})
		}
	}
}

// connectAs creates a role that may create schemas, and returns a session of it.
func (b *testBundle) connectAs(t *testing.T, role, searchPath string) *pgx.Conn {
	t.Helper()
	quoted := pgx.Identifier{role}.Sanitize()
	config := b.pool.Config().ConnConfig
	config.User, config.Password = role, rand.Text()
	config.RuntimeParams["search_path"] = searchPath
	b.exec(t, "CREATE ROLE "+quoted+" LOGIN PASSWORD '"+config.Password+"' IN ROLE CURRENT_USER")
	t.Cleanup(func() {
		_, err := b.pool.Exec(context.WithoutCancel(t.Context()), "DROP OWNED BY "+quoted+" CASCADE; DROP ROLE "+quoted)
		require.NoError(t, err)
	})
	conn, err := pgx.ConnectConfig(t.Context(), config)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, conn.Close(context.WithoutCancel(t.Context()))) })
	return conn
}
