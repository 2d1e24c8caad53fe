package relay

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/outbox/internal/lease"
	"github.com/semel-go/semel/outbox/internal/position"
)

// An event is dropped because its lease expired. Its successor must be dropped
// too, or it would be sent first after the renewal.
func TestTakeBatch_LeaseExpiresAndIsRenewed(t *testing.T) {
	t.Parallel()

	b := setup(t)
	other := lease.Grant{Lease: 4, Epoch: 7}
	b.hold(other, time.Hour)
	events := []*event{orderEvent("a", 1, owned), orderEvent("x", 2, other), orderEvent("a", 3, owned)}
	for _, e := range events {
		b.state.admit(e)
	}
	orders := b.state.streams.of("order")
	b.hold(owned, 0)

	batch := b.sender.takeBatch(orders, 1)
	b.hold(owned, time.Hour)

	require.Equal(t, events[1:2], batch)
	require.Empty(t, b.sender.takeBatch(orders, 1))
	require.False(t, b.state.offer(position.Cursor{}, orderEvent(events[0].aggregate.ID, 4, owned).ref(), time.Now()), "the reader must find both again first")
}

// After a failure, the aggregate's events leave the stream immediately. The
// reader may unblock the aggregate before the stream is next pruned.
func TestApplyAnswers_PrunesTheStream(t *testing.T) {
	t.Parallel()

	b := setup(t)
	events := []*event{orderEvent("a", 1, owned), orderEvent("x", 2, owned), orderEvent("a", 3, owned), orderEvent("x", 4, owned)}
	for _, e := range events {
		b.state.admit(e)
	}
	orders := b.state.streams.of("order")
	batch := b.sender.takeBatch(orders, 2)

	b.sender.applyAnswers(orders, batch, []error{handler.Unavailable(errNoAnswer), nil})

	require.Equal(t, events[3:], orders.queue)
	require.False(t, b.state.memory.has(3))
}

// A publisher's pause blocks no aggregate, and a timeout beside it starts a search, which keeps
// the queue. The successor of the first event must still leave it.
func TestApplyAnswers_MixedOutagesKeepOrder(t *testing.T) {
	t.Parallel()

	b := setup(t)
	events := []*event{orderEvent("a", 1, owned), orderEvent("b", 2, owned), orderEvent("a", 3, owned), orderEvent("c", 4, owned)}
	for _, e := range events {
		b.state.admit(e)
	}
	orders := b.state.streams.of("order")
	batch := b.sender.takeBatch(orders, 2)

	b.sender.applyAnswers(orders, batch, []error{handler.BrokerDown(handler.RetryAfter(time.Second, errNoAnswer)), errAttemptTimeout})

	require.Equal(t, events[3:], orders.queue)
	require.False(t, b.state.memory.has(3))
	require.Zero(t, b.state.position.Start(position.Cursor{Own: true, Kind: "order"}), "the reader returns to the first event")
}
