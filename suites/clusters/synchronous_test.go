package clusters_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// The situations of this file have a healthy synchronous standby. No visible commit is lost.

// failover kills the primary and promotes the standby. It returns the number of rows that
// were visible before and are gone now, and the moment of the promotion.
func (h *harness) failover() (removed int, promoted time.Time) {
	h.t.Helper()
	visible := h.failingDB.visibleRows(h.t)
	h.pair.Failover(h.t)
	h.failingDB.moveName()
	promoted = time.Now()
	return h.failingDB.missing(h.t, visible), promoted
}

func TestSynchronous_Kill(t *testing.T) {
	eachVariant(t, allVariants, func(t *testing.T, s setup) {
		s.failing = sharedDatabase
		h := start(t, s)

		_, promoted := h.failover()

		h.awaitResume(promoted)
		h.finish()
	})
}

// The old primary returns as the standby, and then the two change places again.
func TestSynchronous_SwitchoverAndBack(t *testing.T) {
	eachVariant(t, []variant{plain, relayOnLog}, func(t *testing.T, s setup) {
		s.failing = sharedDatabase
		h := start(t, s)

		for range 2 {
			h.pair.Primary.Stop()
			h.pair.Promote(t)
			promoted := time.Now()
			h.pair.Follow(t)
			h.pair.SetSynchronous(t, true)
			h.awaitResume(promoted)
		}

		h.finish()
	})
}

// The primary hangs, and its kernel still accepts connections. The documented
// connection string leads past it.
func TestSynchronous_FrozenPrimary(t *testing.T) {
	h := start(t, setup{failing: sharedDatabase})
	old := h.pair.Primary

	require.NoError(t, old.Freeze())
	h.pair.Promote(t)

	h.awaitResume(time.Now())
	require.NoError(t, old.Kill())
	h.finish()
}

// The old primary turns read-only and keeps its connections. Consumer and relay
// must leave it by themselves.
func TestSynchronous_ReadOnlyPrimary(t *testing.T) {
	eachVariant(t, []variant{plain, relayOnLog, ledger, viaInbox}, func(t *testing.T, s setup) {
		s.failing = sharedDatabase
		h := start(t, s)

		h.pair.Primary.Exec(t, `ALTER SYSTEM SET default_transaction_read_only = on`)
		h.pair.Primary.Exec(t, `SELECT pg_reload_conf()`)
		h.pair.Primary.Await(t, `
			SELECT current_setting('default_transaction_read_only') = 'on' AND count(backend_xid) = 0 FROM pg_stat_activity`)
		h.pair.Promote(t)

		h.awaitResume(time.Now())
		h.finish()
	})
}

// A name still leads to the old primary when that returns as a standby. After the
// name has moved, the pools hold connections to both servers.
func TestSynchronous_NameMovesLate(t *testing.T) {
	h := start(t, setup{failing: sharedDatabase, route: oneName})

	h.pair.Primary.Stop()
	h.pair.Promote(t)
	h.pair.Follow(t)
	h.pair.SetSynchronous(t, true)
	h.pair.Standby.Await(t, `SELECT count(*) > 0 FROM pg_stat_activity WHERE usename = $1`, relayRole)
	h.awaitChanges(200)
	h.failingDB.moveName()

	h.awaitResume(time.Now())
	h.finish()
}
