package primary

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/services"
)

// busyPool is a pool whose only connection a job holds.
type busyPool struct {
	*Pool
	job *Conn

	// The counts include the job's connection.
	dialed, closed atomic.Int32
	isServerFull   atomic.Bool
}

func newBusyPool(t *testing.T) *busyPool {
	t.Helper()
	b, config := &busyPool{}, pgtest.New(t).Pool.Config()
	config.MaxConns, config.MinConns = 1, 0
	config.BeforeClose = func(*pgx.Conn) { b.closed.Add(1) }
	config.BeforeConnect = func(context.Context, *pgx.ConnConfig) error {
		b.dialed.Add(1)
		if b.isServerFull.Load() {
			return errors.New("too many clients")
		}
		return nil
	}
	pool, err := pgxpool.NewWithConfig(t.Context(), config)
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	b.Pool = Watch(pool)
	b.occupy(t)
	return b
}

func (b *busyPool) occupy(t *testing.T) {
	t.Helper()
	var err error
	b.job, err = b.Acquire(t.Context())
	require.NoError(t, err)
	t.Cleanup(b.job.Release)
}

func renew(ctx context.Context, pool *Pool, timeout time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	_, err := pool.ForLeases().Exec(ctx, "SELECT 1")
	return err
}

func TestForLeases_TenantsShareTwoConnections(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	const tenants = 200
	b := newBusyPool(t)
	b.spare.Enter() // otherwise a pause between two renewals would close the connection
	var renewals errgroup.Group
	for i := range tenants {
		renewals.Go(func() error { return renew(t.Context(), b.ShareOf(fmt.Sprint("tenant", i)), time.Minute) })
	}
	err := renewals.Wait()
	b.spare.Leave()

	require.NoError(t, err)
	require.LessOrEqual(t, b.dialed.Load(), 1+spareConns[Leases])
	require.Equal(t, b.dialed.Load()-1, b.closed.Load())
}

// A batch took a shortcut to the busy pool. The inbox renews in a batch, so its leases expired.
func TestForLeases_BatchGetsTheSpare(t *testing.T) {
	t.Parallel()

	b, batch := newBusyPool(t), &pgx.Batch{}
	batch.Queue("SELECT 1")
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()

	require.NoError(t, b.ForLeases().SendBatch(ctx, batch).Close())
}

// A service recovers from a panic. A connection that its batch kept would block the pool's Close.
func TestForLeases_PanicInABatchReleasesItsConnection(t *testing.T) {
	t.Parallel()

	pool, batch := Watch(pgtest.New(t).NewPool(t, 1)), &pgx.Batch{}
	batch.Queue("SELECT 1").QueryRow(func(pgx.Row) error { panic("callback") })

	require.Panics(t, func() { _ = pool.ForLeases().SendBatch(t.Context(), batch).Close() })

	testkit.AwaitWithin(t, "the release", 20*time.Second, func() bool { return pool.Stat().AcquiredConns() == 0 })
}

func TestForLeases_WaitsForThePoolIfTheServerIsFull(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := newBusyPool(t)
	b.isServerFull.Store(true)
	var renewal errgroup.Group
	renewal.Go(func() error { return renew(t.Context(), b.Pool, time.Minute) })
	testkit.Await(t, "the refusal", func() bool { return b.dialed.Load() == 2 && b.spare.Users() == 0 })

	b.job.Release()

	require.NoError(t, renewal.Wait())
}

// A program leaks all its connections. If it kept its leases, no other replica could do its work.
func TestForLeases_StuckPoolGetsNoSpare(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := newBusyPool(t)
	require.NoError(t, renew(t.Context(), b.Pool, time.Minute))
	b.handedOutSince = b.handedOutSince.Add(-stuckAfter)

	require.ErrorIs(t, renew(t.Context(), b.Pool, 4*spareAfter), context.DeadlineExceeded)

	b.job.Release()
	b.occupy(t)
	require.NoError(t, renew(t.Context(), b.Pool, time.Minute), "a pool that moves again is only busy")
}
