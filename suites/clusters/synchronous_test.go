package clusters_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// The situations of this file have a healthy synchronous standby. No visible commit is lost.

// failover kills the primary and promotes the standby. It returns the number of rows that
// were visible before and are gone now, and the moment of the promotion.
func (r *rig) failover() (removed int, promoted time.Time) {
	r.t.Helper()
	visible := r.failingDB.visibleRows(r.t)
	r.pair.Failover(r.t)
	r.failingDB.moveName()
	promoted = time.Now()
	return r.failingDB.missing(r.t, visible), promoted
}

func TestSynchronous_Kill(t *testing.T) {
	eachVariant(t, allVariants, func(t *testing.T, s setup) {
		s.failing = sharedDatabase
		r := start(t, s)

		_, promoted := r.failover()

		r.awaitResume(promoted)
		r.finish()
	})
}

// The old primary returns as the standby, and then the two change places again.
func TestSynchronous_SwitchoverAndBack(t *testing.T) {
	eachVariant(t, []variant{plain, relayOnLog}, func(t *testing.T, s setup) {
		s.failing = sharedDatabase
		r := start(t, s)

		for range 2 {
			r.pair.Primary.Stop()
			r.pair.Promote(t)
			promoted := time.Now()
			r.pair.Follow(t)
			r.pair.SetSynchronous(t, true)
			r.awaitResume(promoted)
		}

		r.finish()
	})
}

// The primary hangs, and its kernel still accepts connections. The documented
// connection string leads past it.
func TestSynchronous_FrozenPrimary(t *testing.T) {
	r := start(t, setup{failing: sharedDatabase})
	old := r.pair.Primary

	require.NoError(t, old.Freeze())
	r.pair.Promote(t)

	r.awaitResume(time.Now())
	require.NoError(t, old.Kill())
	r.finish()
}

// The old primary turns read-only and keeps its connections. Consumer and relay
// must leave it by themselves.
func TestSynchronous_ReadOnlyPrimary(t *testing.T) {
	eachVariant(t, []variant{plain, relayOnLog, ledger, viaInbox}, func(t *testing.T, s setup) {
		s.failing = sharedDatabase
		r := start(t, s)

		r.pair.Primary.Exec(t, `ALTER SYSTEM SET default_transaction_read_only = on`)
		r.pair.Primary.Exec(t, `SELECT pg_reload_conf()`)
		r.pair.Primary.Await(t, `
			SELECT current_setting('default_transaction_read_only') = 'on' AND count(backend_xid) = 0 FROM pg_stat_activity`)
		r.pair.Promote(t)

		r.awaitResume(time.Now())
		r.finish()
	})
}

// A name still leads to the old primary when that returns as a standby. After the
// name has moved, the pools hold connections to both servers.
func TestSynchronous_NameMovesLate(t *testing.T) {
	r := start(t, setup{failing: sharedDatabase, route: oneName})

	r.pair.Primary.Stop()
	r.pair.Promote(t)
	r.pair.Follow(t)
	r.pair.SetSynchronous(t, true)
	r.pair.Standby.Await(t, `SELECT count(*) > 0 FROM pg_stat_activity WHERE usename = $1`, relayRole)
	r.awaitChanges(200)
	r.failingDB.moveName()

	r.awaitResume(time.Now())
	r.finish()
}
