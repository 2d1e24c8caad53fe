package programtest

import (
	"context"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/schema"
)

// Schema is a per-test schema with the tables of Semel and of an example.
type Schema struct {
	Pool *pgxpool.Pool
	Name string
}

// Schema returns an empty schema that belongs to the test until it ends.
func (p *Package) Schema(t *testing.T, tables string) Schema {
	t.Helper()
	p.startServer(t)
	db := pgtest.New(t)
	s := Schema{Pool: db.Pool, Name: db.Schema}
	s.Exec(t, tables)
	return s
}

// startServer starts the server that the tests of the package share, and names it to pgtest.
func (p *Package) startServer(t *testing.T) {
	t.Helper()
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.server == nil {
		server, err := OpenServer(context.WithoutCancel(t.Context()), func(text string) { t.Log(text) })
		require.NoError(t, err)
		p.server = server
	}
}

// Exec runs statements, replacing the qualifier semel with the schema name.
func (s Schema) Exec(t *testing.T, sql string, args ...any) {
	t.Helper()
	_, err := s.Pool.Exec(t.Context(), schema.Qualify(sql, s.Name), args...)
	require.NoError(t, err)
}

// Number runs a query that returns one integer.
func (s Schema) Number(t *testing.T, sql string, args ...any) (n int) {
	t.Helper()
	require.NoError(t, s.Pool.QueryRow(t.Context(), schema.Qualify(sql, s.Name), args...).Scan(&n))
	return n
}

// Texts runs a query that returns one text column.
func (s Schema) Texts(t *testing.T, sql string, args ...any) []string {
	t.Helper()
	rows, err := s.Pool.Query(t.Context(), schema.Qualify(sql, s.Name), args...)
	require.NoError(t, err)
	found, err := pgx.CollectRows(rows, pgx.RowTo[string])
	require.NoError(t, err)
	return found
}
