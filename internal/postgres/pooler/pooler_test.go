package pooler_test

import (
	"fmt"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/postgres/pooler"
)

// Without a pooler, a missing prepared statement is the caller's mistake.
func TestExplain(t *testing.T) {
	t.Parallel()

	for _, code := range []string{"42P05", "26000"} {
		err := fmt.Errorf("update balance: %w", &pgconn.PgError{Code: code})
		require.Equal(t, err, pooler.Explain(err, false))
		require.ErrorIs(t, pooler.Explain(err, true), pooler.ErrLoses)
		require.ErrorContains(t, pooler.Explain(err, true), "default_query_exec_mode=cache_describe")
	}
	require.NotErrorIs(t, pooler.Explain(&pgconn.PgError{Code: "42501"}, true), pooler.ErrLoses)
}
