package campaign

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/services"
)

func TestTracker_IdleWhenAllSettled(t *testing.T) {
	t.Parallel()

	b, p := newTracker(), &process{}
	require.True(t, b.idle())
	n := b.publish()
	require.False(t, b.idle(), "not delivered yet")
	b.delivered(p, n)
	b.settled(n)
	require.False(t, b.idle(), "not acknowledged")
	b.ended(p, n)
	require.True(t, b.idle())
	require.Zero(t, b.redelivered)
}

func TestTracker_ReturnedNeedsRedelivery(t *testing.T) {
	t.Parallel()

	b, p := newTracker(), &process{}
	n := b.publish()
	b.delivered(p, n)
	b.ended(p, n)
	require.False(t, b.idle())
	b.delivered(p, n)
	b.settled(n)
	b.ended(p, n)
	require.True(t, b.idle())
	require.Equal(t, 1, b.redelivered)
}

// A copy held at before-ack is already settled, but must be redelivered.
func TestTracker_HeldBeforeAckNeedsRedelivery(t *testing.T) {
	t.Parallel()

	b, killed, next := newTracker(), &process{}, &process{}
	held, other := b.publish(), b.publish()
	for _, n := range []int{held, other} {
		b.delivered(killed, n)
		b.settled(n)
	}

	b.held(killed, held)
	b.died(killed)

	require.Equal(t, 2, b.suspects)
	require.Zero(t, b.inFlight())
	require.False(t, b.idle())
	b.delivered(next, held)
	b.settled(held)
	b.ended(next, held)
	require.True(t, b.idle())
}

// A redelivery can be reported before the exit of the killed child.
func TestTracker_RedeliveredBeforeExitEvent(t *testing.T) {
	t.Parallel()

	b, killed, next := newTracker(), &process{}, &process{}
	n := b.publish()
	b.delivered(killed, n)
	b.held(killed, n)
	b.delivered(next, n)
	b.settled(n)
	b.ended(next, n)
	require.False(t, b.idle(), "the killed child has not exited yet")

	b.died(killed)

	require.True(t, b.idle())
}

// A killed worker's leased messages count as redelivered.
func TestTracker_LeasedIsRedelivered(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b, killed := newTracker(), &process{}
	b.leased[killed] = 500
	require.True(t, b.idle(), "leased messages are checked in the database instead")

	b.died(killed)

	require.Equal(t, 500, b.suspects)
	require.Equal(t, 500, b.redelivered)
	require.Empty(t, b.leased)
}

// A worker of the inbox may hold a message, with its delivery not yet acknowledged.
func TestTracker_AckedWhileHeldNeedsNoRedelivery(t *testing.T) {
	t.Parallel()

	b, killed := newTracker(), &process{}
	n := b.publish()
	b.delivered(killed, n)
	b.settled(n)
	b.held(killed, n)

	b.acked(killed, n)
	b.died(killed)

	require.True(t, b.idle())
}

func TestTracker_HeldAfterAckNeedsNoRedelivery(t *testing.T) {
	t.Parallel()

	b, killed := newTracker(), &process{}
	n := b.publish()
	b.delivered(killed, n)
	b.settled(n)
	b.ended(killed, n)

	b.held(killed, n)
	b.died(killed)

	require.True(t, b.idle())
	require.Zero(t, b.suspects)
}
