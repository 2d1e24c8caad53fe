package primary

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/pgtest"
)

func enter(ctx context.Context, s *share) error {
	_, err := s.enter(ctx, false)
	return err
}

// fill takes all places of a share, holds them for a time, and returns their number.
func fill(ctx context.Context, s *share, held time.Duration) (n int) {
	ctx, cancel := context.WithCancel(ctx)
	cancel()
	for enter(ctx, s) == nil {
		n++
	}
	for range n {
		s.leave(s.places, held)
	}
	return n
}

// One table of a schema is locked. The quick statements on its other tables do not restore the share.
func TestShare_ShrinksWhileSlow(t *testing.T) {
	t.Parallel()

	s := newShare("acme", 20)
	require.Equal(t, 10, fill(t.Context(), s, 0))
	require.Equal(t, 10, fill(t.Context(), s, slowAfter))
	for range restoreAfter {
		require.Equal(t, 2, fill(t.Context(), s, 0))
		require.Equal(t, 2, fill(t.Context(), s, slowAfter))
	}
}

// The server stalls for a second. A busy schema needs its connections for the backlog.
func TestShare_RecoversAfterAStall(t *testing.T) {
	t.Parallel()

	s := newShare("acme", 20)
	fill(t.Context(), s, slowAfter)
	for range restoreAfter {
		fill(t.Context(), s, 0)
	}
	require.Equal(t, 10, fill(t.Context(), s, 0))
}

// A statement that starts just before its deadline would cost the pool a connection.
func TestShare_LeavesTimeForTheStatement(t *testing.T) {
	t.Parallel()

	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		s, began := newShare("acme", 4), time.Now()
		require.NoError(t, enter(ctx, s))
		require.NoError(t, enter(ctx, s))

		require.ErrorIs(t, enter(ctx, s), context.DeadlineExceeded)
		require.Equal(t, 5*time.Second, time.Since(began))
	})
}

// A single schema has the whole pool. Beside another, each way to end a use returns its place.
func TestShare_CountsConnections(t *testing.T) {
	t.Parallel()

	ctx := t.Context()
	pool := Watch(pgtest.New(t).NewPool(t, 4)).ShareOf("acme")
	placesDuringQuery := func() int {
		rows, err := pool.Query(ctx, "SELECT 1")
		require.NoError(t, err)
		defer rows.Close()
		return len(pool.share().places)
	}
	pool.ShareOf("acme")
	require.Zero(t, placesDuringQuery())
	pool.ShareOf("other")
	require.Equal(t, 1, placesDuringQuery())

	rows, err := pool.Query(ctx, "SELECT 1 WHERE false")
	require.NoError(t, err)
	require.False(t, rows.Next())
	_, err = pool.Query(ctx, "invalid")
	require.Error(t, err)
	ended, cancel := context.WithCancel(ctx)
	cancel()
	rows, _ = pool.Query(ended, "SELECT 1")
	require.ErrorIs(t, rows.Err(), context.Canceled)
	conn, err := pool.Acquire(ctx)
	require.NoError(t, err)
	require.NoError(t, conn.Hijack().Close(ctx))

	require.Empty(t, pool.share().places)

	for range minShare {
		require.NoError(t, enter(ctx, pool.share()))
	}
	_, err = pool.ForLeases().Exec(ctx, "SELECT 1")
	require.NoError(t, err)
	require.Empty(t, pool.share().reserve)
}
