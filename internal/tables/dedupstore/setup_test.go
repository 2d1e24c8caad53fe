package dedupstore_test

import (
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/tables/dedupstore"
	"github.com/semel-go/semel/internal/testkit/pgtest"
)

type testBundle struct {
	*pgtest.DB
	store dedupstore.Store
}

func setup(t *testing.T) *testBundle {
	t.Helper()
	db := pgtest.New(t)
	b := &testBundle{DB: db, store: dedupstore.New(db.Schema)}
	for _, consumer := range []string{"shipping", "billing"} {
		require.NoError(t, b.store.Register(t.Context(), db.Pool, consumer))
	}
	return b
}

func (b *testBundle) exec(t *testing.T, sql string, args ...any) {
	t.Helper()
	_, err := b.Pool.Exec(t.Context(), sql, args...)
	require.NoError(t, err)
}

func (b *testBundle) strings(t *testing.T, sql string) []string {
	t.Helper()
	rows, err := b.Pool.Query(t.Context(), sql)
	require.NoError(t, err)
	got, err := pgx.CollectRows(rows, pgx.RowTo[string])
	require.NoError(t, err)
	return got
}
