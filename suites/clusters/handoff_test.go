package clusters_test

import (
	"testing"

	"github.com/semel-go/semel/internal/testhook"
)

// In the situations of this file, one process with PerKey receives webhooks and handles them. So it
// inserts most rows with their lease, and runs them without a poll.

func webhooksHandedOver(t *testing.T) setup {
	t.Helper()
	return setup{transport: workingEndpoint{startEndpoint(t)}, unordered: true}
}

// awaitHandoffs waits until the first consumer has got further rows without a poll.
func (r *rig) awaitHandoffs() {
	r.t.Helper()
	handoffs := testhook.Of(r.consumers[0].inbox).Handoffs
	want := handoffs() + 50
	r.await("webhooks that need no poll", func() bool { return handoffs() >= want })
}

// The primary is killed amid INSERTs whose rows have a lease. Handoffs must return on the new one.
func TestSynchronous_KillAmidHandoffs(t *testing.T) {
	situation(t)
	s := webhooksHandedOver(t)
	s.failing = consumersDatabase
	r := start(t, s)
	r.awaitHandoffs()

	_, promoted := r.failover()

	r.awaitResume(promoted)
	r.awaitHandoffs()
	r.finish()
}

// The waits of those INSERTs for the standby are cancelled, so their rows are handed over although no standby has them.
func TestStandbyAway_HandoffsCancelled(t *testing.T) {
	situation(t)
	s := webhooksHandedOver(t)
	s.failing, s.shortTimeouts = consumersDatabase, true
	r := start(t, s)
	r.awaitHandoffs()
	r.pair.Standby.Stop()
	r.pair.Primary.AwaitWaiting(t, 1)

	r.interrupt(r.pair.Primary.CancelWaiting)

	r.promoteAbsentStandby()
}
