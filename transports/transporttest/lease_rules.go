package transporttest

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
)

// leaseRules returns the rules for a broker that redelivers a message unless the source renews its lease.
// See [Features.Lease].
func leaseRules() []rule {
	return []rule{
		{
			name:     "LeaseIsRenewed",
			sentence: "A source renews the lease of each message that it has received, also while Deliver blocks.",
			needs:    "Lease",
			check:    checkLeaseIsRenewed,
		},
		{
			name:     "LeaseIsRenewedWhilePaused",
			sentence: "A paused source renews the leases of its deliveries.",
			needs:    "Lease Pause",
			check: func(t *testing.T, b *bundle) {
				b.outlastLeases(t, func(m *member) (resume func()) {
					p := pauser(t, m)
					p.Pause()
					return p.Resume
				})
			},
		},
		{
			name:     "LeaseIsRenewedWhileStopping",
			sentence: "After its context has ended, a source renews the leases of the deliveries that it waits for.",
			needs:    "Lease",
			check: func(t *testing.T, b *bundle) {
				b.outlastLeases(t, func(m *member) (resume func()) {
					m.cancel()
					return func() {}
				})
			},
		},
	}
}

func checkLeaseIsRenewed(t *testing.T, b *bundle) {
	arrived := b.outlastLeases(t, func(*member) (resume func()) { return func() {} })

	if b.features.Redelivered {
		for _, msg := range arrived {
			require.False(t, msg.Origin.Redelivered, "message %q went back to the broker while it waited", msg.ID)
		}
	}
}

// outlastLeases fills the sink of a member, and leaves its deliveries in flight for the time of three leases.
// Before that wait it calls interrupt, which may pause or stop the member, and afterwards it calls resume.
// A second member takes any message whose lease expires. So each message arrives only once if the source has
// renewed the leases. outlastLeases requires that, and returns the messages that have arrived.
func (b *bundle) outlastLeases(t *testing.T, interrupt func(*member) (resume func())) []*handler.Message {
	t.Helper()
	const held = 5
	msgs := numbered(2 * held)
	b.publish(t, msgs...)
	full := b.join(t, SinkConfig{Limit: held})
	out := full.hold(t, held)
	full.awaitBlocked(t)
	resume := interrupt(full)
	other := b.join(t, SinkConfig{Settle: true})
	arrived := func() []*handler.Message { return append(full.sink.Arrived(), other.sink.Arrived()...) }

	time.Sleep(3 * b.features.Lease)
	resume()
	settleBackward(out)

	// Settle the first member's remaining deliveries, until all messages have arrived and no more come.
	for deadline := time.Now().Add(b.features.Deadline); time.Now().Before(deadline); {
		if soon(full.sink.hasWaiting) {
			full.collect(t, 1)
		} else if len(arrived()) >= len(msgs) {
			break
		}
	}

	require.ElementsMatch(t, ids(msgs), ids(arrived()), "a message arrives again if its lease has expired")
	return arrived()
}
