package manual

import (
	"context"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/inbox/inboxtest"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
)

// A document changed twice during the call for its first version. With a named timer, the index kept that version.
func TestSearch_ChangesDuringTheCall(t *testing.T) {
	t.Parallel()

	services.Postgres(t)
	db := inboxtest.Database(t, `CREATE TABLE documents AS SELECT 7 AS id, '' AS text, 0 AS version, 0 AS indexed_version`)
	save := func(text string) {
		require.NoError(t, pgx.BeginFunc(t.Context(), db.Pool, func(tx pgx.Tx) error { return saveDocument(t.Context(), tx, 7, text) }))
	}
	var calling, answered atomic.Bool
	var indexed atomic.Pointer[string]
	index := func(ctx context.Context, _ int64, text string) error {
		defer indexed.Store(&text)
		if calling.Swap(true) {
			return nil
		}
		return testkit.Poll(ctx, "the answer", answered.Load)
	}
	for range 2 {
		startReplica(t, db.Pool, Search(db.Pool, index))
	}

	save("first")
	testkit.Await(t, "the first call", calling.Load)
	save("second")
	save("third")
	awaitRows(t, db.Pool, 1, `semel.stored WHERE state <> 'behind'`)
	answered.Store(true)

	awaitRows(t, db.Pool, 0, `semel.stored`)
	require.Equal(t, "third", *indexed.Load())
	require.Equal(t, 1, countRows(t, db.Pool, `documents WHERE indexed_version = 3`))
}
