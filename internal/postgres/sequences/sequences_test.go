package sequences_test

import (
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/postgres/sequences"
	"github.com/semel-go/semel/internal/testkit/pgtest"
)

// A migration that adds a sequence must add it to the check.
func TestRead_KnowsEverySequence(t *testing.T) {
	t.Parallel()

	db := pgtest.New(t)
	tx, err := db.Pool.Begin(t.Context())
	require.NoError(t, err)
	defer func() { _ = tx.Rollback(t.Context()) }()

	found, err := sequences.Read(t.Context(), tx, db.Schema, time.Minute)

	require.NoError(t, err)
	var names []string
	for _, s := range found {
		require.True(t, s.Drawn.Valid, s.Name)
		require.False(t, s.Behind(), s.Name)
		names = append(names, s.Name)
	}
	rows, _ := tx.Query(t.Context(), `SELECT format('%I.%I', schemaname, sequencename) FROM pg_sequences WHERE schemaname = $1`, db.Schema)
	want, err := pgx.CollectRows(rows, pgx.RowTo[string])
	require.NoError(t, err)
	require.ElementsMatch(t, want, names)
}
