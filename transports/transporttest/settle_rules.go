package transporttest

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
)

// settleRules returns the rules on the end of a delivery. A settled message has its outcome, and the source
// must acknowledge it. Any other message must be redelivered.
func settleRules() []rule {
	return []rule{
		{
			name:     "OrderWithinKey",
			sentence: "Messages of one key arrive at a member in the order they were published.",
			needs:    "Ordered",
			check:    checkOrderWithinKey,
		},
		{
			name:     "SettledIsNotRedelivered",
			sentence: "A settled message is not redelivered after a clean shutdown.",
			check:    checkSettledIsNotRedelivered,
		},
		{
			name:     "SettledBeforeDeliverReturns",
			sentence: "Settled may be called before Deliver returns.",
			check:    checkSettledBeforeDeliverReturns,
		},
		{
			name:     "SettledFromAnyGoroutine",
			sentence: "Settled and Returned may be called from any goroutine, in any order.",
			check:    checkSettledFromAnyGoroutine,
		},
		{
			name:     "ReturnedIsRedelivered",
			sentence: "A returned message is redelivered.",
			check:    checkReturnedIsRedelivered,
		},
		{
			name:     "RefusedIsRedelivered",
			sentence: "A message that the sink did not take is not lost.",
			check:    checkRefusedIsRedelivered,
		},
		{
			name:     "UnsettledIsRedelivered",
			sentence: "A message that was unsettled when its source crashed is redelivered.",
			needs:    "Abort",
			check:    checkUnsettledIsRedelivered,
		},
		{
			name:     "LaterSettledKeepsEarlier",
			sentence: "Settling a message acknowledges no other: an earlier unsettled message is redelivered after a crash.",
			needs:    "Abort",
			check:    checkLaterSettledKeepsEarlier,
		},
		{
			name:     "NearLimit",
			sentence: "A delivery is marked as near the limit before the broker drops its message, but a first delivery is not.",
			needs:    "DeliveryLimit",
			check:    checkNearLimit,
		},
	}
}

func checkOrderWithinKey(t *testing.T, b *bundle) {
	const keys, each = 5, 21
	for i := range keys * each { // three of one key, then three of the next
		b.publish(t, &handler.Message{ID: fmt.Sprintf("evt_%d", i), Key: fmt.Appendf(nil, "key_%d", i/3%keys), Version: int64(i + 1)})
	}
	m := b.join(t, SinkConfig{})

	last := map[string]int64{}
	for _, msg := range m.collect(t, keys*each) {
		require.Greater(t, msg.Version, last[string(msg.Key)], "the order of %s", msg.Key)
		last[string(msg.Key)] = msg.Version
	}
}

func checkSettledIsNotRedelivered(t *testing.T, b *bundle) {
	b.publish(t, numbered(10)...)
	m := b.join(t, SinkConfig{})
	m.collect(t, 10)
	m.stop(t)

	b.requireNothingLeft(t)
}

func checkSettledBeforeDeliverReturns(t *testing.T, b *bundle) {
	msgs := numbered(10)
	b.publish(t, msgs...)
	m := b.join(t, SinkConfig{Settle: true})
	awaitIDs(t, b, ids(msgs), m.sink)
	m.stop(t)

	b.requireNothingLeft(t)
}

func checkSettledFromAnyGoroutine(t *testing.T, b *bundle) {
	const n = 30
	msgs := numbered(n)
	b.publish(t, msgs...)
	m := b.join(t, SinkConfig{})
	deliveries := m.hold(t, n)

	var wg sync.WaitGroup
	unsettled := n
	for i, d := range deliveries {
		if i%5 == 0 {
			wg.Go(func() { d.Returned(errRetry) })
		} else {
			wg.Go(d.Settled)
			unsettled--
		}
	}
	wg.Wait()
	m.collect(t, unsettled)
	m.stop(t)

	require.Subset(t, ids(m.sink.Arrived()), ids(msgs))
	b.requireNothingLeft(t)
}

func checkReturnedIsRedelivered(t *testing.T, b *bundle) {
	msgs := numbered(3)
	b.publish(t, msgs...)
	m := b.join(t, SinkConfig{})
	first := deliveredIDs(m.hold(t, len(msgs)))
	m.sink.ReturnAll(errRetry)

	again := m.collect(t, len(msgs))

	if len(first) == len(msgs) { // with Features.LimitedInFlight, hold may have got fewer
		require.ElementsMatch(t, ids(msgs), first)
	}
	require.ElementsMatch(t, ids(msgs), ids(again))
}

func checkRefusedIsRedelivered(t *testing.T, b *bundle) {
	msgs := numbered(10)
	b.publish(t, msgs...)
	m := b.join(t, SinkConfig{Limit: 1})
	first := m.next(t)
	m.awaitBlocked(t)

	// The second message is now blocked in Deliver, and is refused. With Features.LimitedInFlight it may
	// arrive only after the first is settled, so the check then waits for the refusal.
	m.sink.Refuse(ErrRefused)
	first.Settled()
	if b.features.LimitedInFlight {
		m.sink.awaitRefusal(t)
	}
	m.stop(t)

	b.requireOnly(t, idsExcept(msgs, first))
}

func checkUnsettledIsRedelivered(t *testing.T, b *bundle) {
	msgs := numbered(3)
	b.publish(t, msgs...)
	m := b.join(t, SinkConfig{})
	m.hold(t, len(msgs))
	m.abort(t)

	next := b.join(t, SinkConfig{Settle: true})
	awaitIDs(t, b, ids(msgs), next.sink)
	next.stop(t)
}

func checkLaterSettledKeepsEarlier(t *testing.T, b *bundle) {
	for i := range 3 {
		b.publish(t, &handler.Message{ID: fmt.Sprintf("evt_%d", i), Key: []byte("one key")})
	}
	m := b.join(t, SinkConfig{})
	out := m.holdOfKey(t, 3)
	settleBackward(out[1:])
	m.abort(t)

	next := b.join(t, SinkConfig{Settle: true})
	awaitIDs(t, b, deliveredIDs(out[:1]), next.sink)
	next.stop(t)
}

func checkNearLimit(t *testing.T, b *bundle) {
	b.publish(t, &handler.Message{ID: "evt_1"})
	m := b.join(t, SinkConfig{})

	d := m.next(t)
	require.False(t, d.NearLimit && b.features.DeliveryLimit > 1, "the first delivery")
	for n := 1; !d.NearLimit; n++ {
		require.Less(t, n, b.features.DeliveryLimit, "the last delivery is not marked")
		d.Returned(errRetry)
		d = m.next(t)
	}
	d.Settled()
}

func settleBackward(out []*handler.Delivery) {
	for _, d := range slices.Backward(out) {
		d.Settled()
	}
}

// requireOnly requires that a new member is given the messages with these ids
// and nothing else.
func (b *bundle) requireOnly(t *testing.T, want []string) {
	t.Helper()
	m := b.join(t, SinkConfig{})
	require.ElementsMatch(t, want, ids(m.collect(t, len(want))))
	time.Sleep(b.features.Lease) // an unacknowledged message is invisible until then
	m.sink.RequireQuiet(t)
	m.stop(t)
}

// requireNothingLeft requires that all messages published so far are
// acknowledged. It publishes markers with several keys, to cover all
// partitions, and requires that only the markers arrive.
func (b *bundle) requireNothingLeft(t *testing.T) {
	t.Helper()
	msgs := make([]*handler.Message, 20)
	for i := range msgs {
		msgs[i] = &handler.Message{ID: fmt.Sprintf("after_%d", i), Key: fmt.Appendf(nil, "key_%d", i)}
	}
	b.publish(t, msgs...)
	b.requireOnly(t, ids(msgs))
}

// numbered returns n messages, each with its own id and its own key.
func numbered(n int) []*handler.Message {
	msgs := make([]*handler.Message, n)
	for i := range msgs {
		msgs[i] = &handler.Message{ID: fmt.Sprintf("evt_%d", i), Key: fmt.Appendf(nil, "key_%d", i)}
	}
	return msgs
}
