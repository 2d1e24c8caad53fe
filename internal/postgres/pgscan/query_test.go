package pgscan_test

import (
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/postgres/pgscan"
	"github.com/semel-go/semel/internal/testkit/services"
)

// Callers choose between One and Into by their answer to a missing row.
func TestMissingRow(t *testing.T) {
	t.Parallel()

	conn, err := pgx.Connect(t.Context(), services.Postgres(t))
	require.NoError(t, err)
	defer func() { require.NoError(t, conn.Close(t.Context())) }()
	const sql = `SELECT 1 WHERE $1::bool`

	_, err = pgscan.One(t.Context(), conn, pgx.RowTo[int], sql, false)
	require.ErrorIs(t, err, pgx.ErrNoRows)

	n := 7
	require.NoError(t, pgscan.Into(t.Context(), conn, []any{&n}, sql, false))
	require.Equal(t, 7, n)
	require.NoError(t, pgscan.Into(t.Context(), conn, []any{&n}, sql, true))
	require.Equal(t, 1, n)
}
