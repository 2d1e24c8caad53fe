package transporttest

import (
	"errors"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
)

// clockSkew is how far the broker's clock may be from ours.
const clockSkew = time.Minute

// errRetry is the error with which the checks return a delivery.
var errRetry = errors.New("retry")

// originRules returns the rules on [handler.Message.Origin], in which a source says where a delivery came from.
func originRules() []rule {
	return []rule{
		{
			name:     "OriginIsNamed",
			sentence: "A delivery names its transport and the topic it came from.",
			check:    checkOriginIsNamed,
		},
		{
			name:     "Positions",
			sentence: "A message's position is unique and stays the same on redelivery.",
			needs:    "Positions",
			check:    checkPositions,
		},
		{
			name:     "BrokerTime",
			sentence: "A delivery carries the time at which the broker received the message.",
			needs:    "BrokerTime",
			check:    checkBrokerTime,
		},
		{
			name:     "Redelivered",
			sentence: "A delivery says whether its message was delivered before.",
			needs:    "Redelivered",
			check:    checkRedelivered,
		},
	}
}

func checkOriginIsNamed(t *testing.T, b *bundle) {
	b.publish(t, &handler.Message{ID: "evt_1"})

	origin := b.join(t, SinkConfig{}).collect(t, 1)[0].Origin

	require.NotEmpty(t, origin.Transport)
	require.NotEmpty(t, origin.Topic)
}

func checkPositions(t *testing.T, b *bundle) {
	const n = 6
	for i := range n {
		msg := &handler.Message{ID: "evt_1"} // one id for all: a position tells copies apart
		// Identical messages would be dropped by a broker that deduplicates, or hidden by the suite's
		// copyFilter. In those cases the payloads must differ.
		if b.features.Deduplicates || b.features.Duplicates {
			msg.Payload = []byte(strconv.Itoa(i))
		}
		b.publish(t, msg)
	}
	m := b.join(t, SinkConfig{})
	var first, again []string
	for _, d := range m.holdOfKey(t, n) {
		first = appendPosition(t, first, d.Message)
	}
	m.sink.ReturnAll(errRetry)

	for _, msg := range m.collect(t, n) {
		again = appendPosition(t, again, msg)
	}
	require.Subset(t, again, first) // first may have fewer than n, if the transport limits the messages in flight
}

// appendPosition requires that msg has a new position, and appends it to seen.
func appendPosition(t *testing.T, seen []string, msg *handler.Message) []string {
	t.Helper()
	require.NotEmpty(t, msg.Origin.Position)
	require.NotContains(t, seen, msg.Origin.Position)
	return append(seen, msg.Origin.Position)
}

func checkBrokerTime(t *testing.T, b *bundle) {
	before := time.Now()
	// OccurredAt is a day old, so a source that reports it as the broker's time fails.
	b.publish(t, &handler.Message{ID: "evt_1", OccurredAt: before.Add(-24 * time.Hour)})

	origin := b.join(t, SinkConfig{}).collect(t, 1)[0].Origin

	require.WithinRange(t, origin.Time, before.Add(-clockSkew), time.Now().Add(clockSkew))
}

func checkRedelivered(t *testing.T, b *bundle) {
	b.publish(t, &handler.Message{ID: "evt_1"})
	m := b.join(t, SinkConfig{})

	first := m.next(t)
	require.False(t, first.Message.Origin.Redelivered, "the first delivery")
	first.Returned(errRetry)
	second := m.next(t)
	if b.features.Duplicates && !second.Message.Origin.Redelivered { // it may be the broker's copy
		second.Returned(errRetry)
		second = m.next(t)
	}
	require.True(t, second.Message.Origin.Redelivered, "the second delivery")
	second.Settled()
}
