package pgtest

import (
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"
)

// Explain prepares sql and returns its plan for args, a list of SQL literals.
// It sets plan_cache_mode to mode, and the pooled connection keeps that setting.
func (db *DB) Explain(tb testing.TB, mode, sql, args string) string {
	tb.Helper()
	conn, err := db.Pool.Acquire(tb.Context())
	require.NoError(tb, err)
	defer conn.Release()
	_, err = conn.Exec(tb.Context(), `SET plan_cache_mode = `+mode)
	require.NoError(tb, err)
	_, err = conn.Conn().Prepare(tb.Context(), "explained", sql)
	require.NoError(tb, err)
	defer func() { require.NoError(tb, conn.Conn().Deallocate(tb.Context(), "explained")) }()
	if args != "" {
		args = "(" + args + ")"
	}
	rows, err := conn.Query(tb.Context(), `EXPLAIN EXECUTE explained`+args, pgx.QueryExecModeSimpleProtocol)
	require.NoError(tb, err)
	lines, err := pgx.CollectRows(rows, pgx.RowTo[string])
	require.NoError(tb, err)
	return strings.Join(lines, "\n")
}
