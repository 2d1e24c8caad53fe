package primary_test

import (
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/postgres/primary"
	"github.com/semel-go/semel/internal/postgres/sqlstate"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/services"
)

// A read-only session stands for a former primary. The next connection is writable, as that to a new primary is.
func TestPool_DropsAReadOnlyConnection(t *testing.T) {
	t.Parallel()

	pool := primary.Watch(pgtest.New(t).NewPool(t, 1))
	demote := func() {
		_, err := pool.Exec(t.Context(), `SET default_transaction_read_only = on`)
		require.NoError(t, err)
	}

	demote()
	require.ErrorIs(t, pool.RequireWritable(t.Context()), primary.ErrReadOnly)
	require.NoError(t, pool.RequireWritable(t.Context()))

	demote()
	_, err := pool.Exec(t.Context(), `DELETE FROM consumers`)
	require.True(t, sqlstate.Is(err, sqlstate.ReadOnly), err)
	require.NoError(t, pool.RequireWritable(t.Context()))

	demote()
	renewal := &pgx.Batch{}
	renewal.Queue(`DELETE FROM consumers`)
	err = pool.ForLeases().SendBatch(t.Context(), renewal).Close()
	require.True(t, sqlstate.Is(err, sqlstate.ReadOnly), err)
	require.NoError(t, pool.RequireWritable(t.Context()))
}

// A busy pool delays hundreds of parts. If each watched it alone, each would open a
// connection to test the server.
func TestWatch_IsSharedByThePartsOfAPool(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	pool := pgtest.New(t).Pool

	require.Same(t, primary.Watch(pool), primary.Watch(pool))
}
