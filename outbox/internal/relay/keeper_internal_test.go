package relay

import (
	"context"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/postgres/primary"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/outbox/internal/lease"
	"github.com/semel-go/semel/outbox/internal/position"
)

func (b *testBundle) owner(t *testing.T) (id *uuid.UUID) {
	t.Helper()
	require.NoError(t, b.db.Pool.QueryRow(t.Context(), `SELECT owner FROM relay_leases WHERE lo = 0`).Scan(&id))
	return id
}

func (b *testBundle) renew(t *testing.T) {
	t.Helper()
	require.NoError(t, b.env.db.use(t.Context(), func(conn *pgx.Conn) error {
		_, err := b.keeper.renew(t.Context(), conn)
		return err
	}))
}

// The response to a release is lost, and the lease is assigned to this relay
// again. Another relay may own it, so it must be reacquired.
func TestRelease_ResponseLost(t *testing.T) {
	t.Parallel()

	b := setup(t)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()

	require.Error(t, b.keeper.release(ctx, 0))
	require.NoError(t, b.keeper.release(t.Context(), lease.SetOf(0)))

	require.Zero(t, b.state.leases.Held())
	require.Nil(t, b.owner(t))
}

// A delayed statement does not release a reacquired lease.
func TestRelease_Late(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.hold(former, time.Hour)

	require.NoError(t, b.keeper.release(t.Context(), 0))

	require.Equal(t, b.keeper.owner, *b.owner(t))
}

// A statement whose response was lost acquired a lease under a new epoch. The
// lease is not read while events of the previous epoch are in progress.
func TestRenew_TakenUnknowingly(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.hold(former, time.Hour)
	e := orderEvent("a", 1, former)
	b.state.memory.add(e)

	b.renew(t)
	require.Zero(t, b.state.leases.Held())

	b.state.memory.drop(e)
	b.renew(t)
	require.True(t, b.state.leases.MaySend(owned, time.Now()))
}

// A lease is lost and reacquired during a query, so the reader sees the same
// shards. It must still read them from the start.
func TestAcquire_LostInBetween(t *testing.T) {
	t.Parallel()

	b := setup(t)
	var shared position.Cursor
	const noSweep = true
	b.reader.plan(noSweep)
	b.state.position.Advance(shared, 100, false, time.Now())
	b.reader.plan(noSweep)
	require.EqualValues(t, 100, b.state.position.Start(shared))

	_, err := b.db.Pool.Exec(t.Context(), `UPDATE relay_leases SET owner = NULL, epoch = 6 WHERE lo = 0`)
	require.NoError(t, err)
	b.state.giveUp(lease.SetOf(0))
	require.NoError(t, b.keeper.acquire(t.Context(), lease.SetOf(0)))
	b.state.leases.MarkLoaded(lease.SetOf(0))

	require.Equal(t, lease.SetOf(0), b.reader.plan(noSweep).grants.Leases())
	require.Zero(t, b.state.position.Start(shared))
}

// A short renewal is delayed, and arrives after a long one. The relay still sends by the long one.
func TestRenew_NeverShortensALease(t *testing.T) {
	t.Parallel()

	b := setup(t)
	for _, length := range []time.Duration{time.Hour, time.Second} {
		require.NoError(t, b.env.db.exec(t.Context(), b.sql("renew"), b.keeper.owner, "test", length, time.Hour))
	}

	var left time.Duration
	require.NoError(t, b.db.Pool.QueryRow(t.Context(), `SELECT least(expires_at, alive_until) - now() FROM relay_leases, relays WHERE lo = 0`).Scan(&left))
	require.Greater(t, left, time.Minute)
}

// Short leases need more renewals. Those must add no statement and no poll to an idle relay.
func TestHeartbeat_RenewalCostsNoStatement(t *testing.T) {
	t.Parallel()

	b := setup(t)
	config := b.db.Pool.Config()
	wire := pgtest.Watch(config)
	pool, err := pgxpool.NewWithConfig(t.Context(), config)
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	b.keeper.db.pool = primary.Watch(pool)
	b.keeper.term = lease.NewTerm(time.Hour, time.Hour, time.Now())

	members, err := b.keeper.heartbeat(t.Context())

	require.NoError(t, err)
	require.Equal(t, [][16]byte{b.keeper.owner}, members)
	require.EqualValues(t, 1, wire.Statements.Load())
	require.Empty(t, b.state.wakeReader)

	b.hold(owned, -time.Second)
	b.renew(t)
	require.Len(t, b.state.wakeReader, 1, "an overdue lease is readable again")
}

// A failover of 30 s lets all leases expire, and ends the run. The next run forgot the outage,
// and took the shards of a relay that had confirmed events to record. They were published twice.
func TestKeeper_SparesLeasesAfterAFailover(t *testing.T) {
	t.Parallel()

	b := setup(t)
	other := b.owner(t)
	_, err := b.db.Pool.Exec(t.Context(), `UPDATE relay_leases SET expires_at = now() - interval '20 s'`)
	require.NoError(t, err)
	relay := New(b.db.Pool, noPublisher{}, b.cfg)
	self := relay.newMember()
	before := relay.newRun(b.reader.table, self).keeper
	*before.term = *lease.NewTerm(time.Hour, 2*time.Hour, time.Now().Add(-30*time.Second))
	require.NoError(t, before.maintain(t.Context()))
	before.leave(t.Context())

	require.NoError(t, relay.newRun(b.reader.table, self).keeper.maintain(t.Context()))

	require.Equal(t, other, b.owner(t))
	require.NoError(t, b.db.Pool.QueryRow(t.Context(), `SELECT FROM relays WHERE id = $1`, self.id).Scan(), "the run registers at once")
}
