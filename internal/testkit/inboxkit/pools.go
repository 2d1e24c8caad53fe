package inboxkit

import (
	"context"
	"crypto/rand"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/schema"
)

// PoolWith returns a pool on the same database with other session settings.
func (b *Bundle) PoolWith(t *testing.T, settings map[string]string) *pgxpool.Pool {
	t.Helper()
	cfg, err := pgxpool.ParseConfig(b.URL)
	require.NoError(t, err)
	for name, value := range settings {
		cfg.ConnConfig.RuntimeParams[name] = value
	}
	pool, err := pgxpool.NewWithConfig(t.Context(), cfg)
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	return pool
}

// AsApplication returns a pool whose role has only the application grants. It
// revokes the default function privileges of PUBLIC.
func (b *Bundle) AsApplication(t *testing.T) *pgxpool.Pool {
	t.Helper()
	cfg, err := pgxpool.ParseConfig(b.URL)
	require.NoError(t, err)
	cfg.ConnConfig.User, cfg.ConnConfig.Password = "semel_test_"+strings.ToLower(rand.Text()[:16]), rand.Text()
	role := cfg.ConnConfig.User
	b.Exec(t, `CREATE ROLE `+role+` LOGIN PASSWORD '`+cfg.ConnConfig.Password+`'`)
	t.Cleanup(func() {
		_, err := b.Pool.Exec(context.WithoutCancel(t.Context()), `DROP OWNED BY `+role+`; DROP ROLE `+role)
		require.NoError(t, err)
	})
	b.Exec(t, `REVOKE EXECUTE ON ALL FUNCTIONS IN SCHEMA `+pgx.Identifier{b.Schema}.Sanitize()+` FROM PUBLIC`)
	var sql strings.Builder
	require.NoError(t, schema.Grants(&sql, b.Schema, schema.Application, role))
	b.Exec(t, sql.String()+`GRANT INSERT ON effects TO `+role)

	pool, err := pgxpool.NewWithConfig(t.Context(), cfg)
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	return pool
}

// PoolThrough returns a pool on a PgBouncer's URL.
func PoolThrough(t *testing.T, url, settings string) *pgxpool.Pool {
	t.Helper()
	pool, err := pgxpool.New(t.Context(), url+settings)
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	return pool
}
