package transporttest

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
)

// stopRules returns the rules for the shutdown of a source, which begins when the context of its Run ends.
func stopRules() []rule {
	return []rule{
		{
			name:     "StopWaitsForDeliveries",
			sentence: "When its context ends, Run waits for all deliveries, acknowledges the settled ones and returns nil.",
			check:    checkStopWaitsForDeliveries,
		},
		{
			name:     "ReturnedWhileStopping",
			sentence: "A message that is returned during shutdown is redelivered, even if later ones were settled.",
			check:    checkReturnedWhileStopping,
		},
		{
			name:     "StopWhileTheSinkIsFull",
			sentence: "If its context ends while Deliver blocks, Run returns, and messages that the sink did not accept are redelivered.",
			check:    checkStopWhileTheSinkIsFull,
		},
		{
			name:     "NothingAfterRun",
			sentence: "Nothing is delivered after Run has returned.",
			check:    checkNothingAfterRun,
		},
		{
			name:     "RunAgain",
			sentence: "After a clean shutdown, a new source continues where the previous one stopped.",
			check:    checkRunAgain,
		},
		{
			name:     "StopWhileIdle",
			sentence: "Run returns nil if its context ends while it is idle, or before it starts.",
			check:    checkStopWhileIdle,
		},
	}
}

func checkStopWaitsForDeliveries(t *testing.T, b *bundle) {
	msgs := numbered(2)
	b.publish(t, msgs...)
	m := b.join(t, SinkConfig{})
	out := m.hold(t, len(msgs))
	last := out[len(out)-1]
	m.cancel()
	settleFirstOfSeveral(out)
	require.False(t, m.hasEnded(quiet), "Run returned while a delivery was in flight")
	last.Settled()
	m.stop(t)

	if len(out) < len(msgs) { // with Features.LimitedInFlight, the second message may never have arrived
		b.requireOnly(t, idsExcept(msgs, last))
		return
	}
	b.requireNothingLeft(t)
}

func checkReturnedWhileStopping(t *testing.T, b *bundle) {
	b.publish(t, &handler.Message{ID: "evt_1", Key: []byte("k")}, &handler.Message{ID: "evt_2", Key: []byte("k")})
	m := b.join(t, SinkConfig{})
	out := m.holdOfKey(t, 2)
	m.cancel()
	settleBackward(out[1:])
	out[0].Returned(errRetry)
	m.stop(t)

	next := b.join(t, SinkConfig{Settle: true})
	awaitIDs(t, b, deliveredIDs(out[:1]), next.sink)
	next.stop(t)
}

func checkStopWhileTheSinkIsFull(t *testing.T, b *bundle) {
	msgs := numbered(5)
	b.publish(t, msgs...)
	m := b.join(t, SinkConfig{Limit: 1})
	first := m.next(t)
	m.awaitBlocked(t)
	m.cancel()
	first.Returned(errRetry)
	m.stop(t)

	b.requireOnly(t, ids(msgs))
}

func checkNothingAfterRun(t *testing.T, b *bundle) {
	b.publish(t, numbered(1)...)
	m := b.join(t, SinkConfig{})
	m.collect(t, 1)
	m.stop(t)
	b.publish(t, &handler.Message{ID: "evt_after"})

	m.sink.RequireQuiet(t)
	m.sink.RequireNoFault(t)
}

func checkRunAgain(t *testing.T, b *bundle) {
	for _, id := range []string{"evt_1", "evt_2", "evt_3"} {
		b.publish(t, &handler.Message{ID: id})
		m := b.join(t, SinkConfig{})
		require.Equal(t, []string{id}, ids(m.collect(t, 1)))
		m.stop(t)
	}
}

func checkStopWhileIdle(t *testing.T, b *bundle) {
	m := b.join(t, SinkConfig{})
	m.cancel()
	m.stop(t)

	b.publish(t, numbered(1)...)
	m = b.join(t, SinkConfig{})
	m.collect(t, 1)
	m.stop(t)
}
