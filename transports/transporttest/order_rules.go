package transporttest

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
)

// orderRules returns the rules for a [handler.OrderedSource]. Most checks publish numbered messages of one key,
// disturb their delivery, and publish more. All unsettled messages must then arrive in the order of their numbers.
func orderRules() []rule {
	return []rule{
		{
			name:     "OrderIsDeclared",
			sentence: "Features.KeepsOrder is set if and only if the source keeps order.",
			check: func(t *testing.T, b *bundle) {
				ordered, can := b.NewMember(t).Source.(handler.OrderedSource)
				require.Equal(t, b.features.KeepsOrder, can && ordered.KeepsOrder() == nil)
			},
		},
		{
			name:     "ReturnedKeepsOrder",
			sentence: "Returned messages of one key are redelivered in order, after all deliveries of that key have ended.",
			needs:    "KeepsOrder",
			check:    checkReturnedKeepsOrder,
		},
		{
			name:     "PauseKeepsOrder",
			sentence: "Messages of one key that are returned during a pause are redelivered in order.",
			needs:    "KeepsOrder Pause",
			check:    checkPauseKeepsOrder,
		},
		{
			name:     "StopKeepsOrder",
			sentence: "Messages of one key that are returned during shutdown reach the next source in order.",
			needs:    "KeepsOrder",
			check:    checkStopKeepsOrder,
		},
		{
			name:     "CrashKeepsOrder",
			sentence: "Messages of one key that were in flight at a crash reach the next source in order.",
			needs:    "KeepsOrder Abort",
			check:    checkCrashKeepsOrder,
		},
		{
			name:     "TakeoverKeepsOrder",
			sentence: "A standby receives nothing while the active member has deliveries in flight. It then receives the remaining messages in order.",
			needs:    "KeepsOrder OneActive",
			check:    checkTakeoverKeepsOrder,
		},
	}
}

// sequenceLength is the number of messages with one key in the order checks.
const sequenceLength = 10

func checkReturnedKeepsOrder(t *testing.T, b *bundle) {
	sequence := b.publishSequence(t, 1, sequenceLength)
	m := b.join(t, SinkConfig{})
	m.requireSequence(t, sequence[:1])
	out := m.takeSequence(t, sequence[1:])

	// Return only the last delivery. While earlier ones are in flight, the source must deliver nothing of this key.
	earlier, last := out[:len(out)-1], out[len(out)-1]
	last.Returned(errRetry)
	b.publishSequence(t, sequenceLength+1, 2*sequenceLength)
	if len(earlier) > 0 {
		m.sink.RequireQuiet(t)
	}
	returnScrambled(earlier)

	// Only the first message was settled. The returned ones must arrive again, before the new ones.
	m.requireSequence(t, sequenceIDs(2, 2*sequenceLength))
	m.stop(t)
}

func checkPauseKeepsOrder(t *testing.T, b *bundle) {
	sequence := b.publishSequence(t, 1, sequenceLength)
	m := b.join(t, SinkConfig{})
	out := m.takeSequence(t, sequence)
	pauser(t, m).Pause()
	settled := settleFirstOfSeveral(out)
	returnScrambled(out[settled:])
	m.sink.RequireQuiet(t)
	b.publishSequence(t, sequenceLength+1, 2*sequenceLength)
	pauser(t, m).Resume()

	m.requireSequence(t, sequenceIDs(settled+1, 2*sequenceLength))
	m.stop(t)
}

func checkStopKeepsOrder(t *testing.T, b *bundle) {
	sequence := b.publishSequence(t, 1, sequenceLength)
	m := b.join(t, SinkConfig{})
	out := m.takeSequence(t, sequence)
	m.cancel()
	settled := settleFirstOfSeveral(out)
	returnScrambled(out[settled:])
	m.stop(t)
	b.publishSequence(t, sequenceLength+1, 2*sequenceLength)

	next := b.join(t, SinkConfig{})
	next.requireSequence(t, sequenceIDs(settled+1, 2*sequenceLength))
	next.stop(t)
}

func checkCrashKeepsOrder(t *testing.T, b *bundle) {
	sequence := b.publishSequence(t, 1, sequenceLength)
	m := b.join(t, SinkConfig{})
	m.takeSequence(t, sequence)
	b.publishSequence(t, sequenceLength+1, 2*sequenceLength)
	m.abort(t)

	next := b.join(t, SinkConfig{})
	next.requireSequence(t, sequenceIDs(1, 2*sequenceLength))
	next.stop(t)
}

func checkTakeoverKeepsOrder(t *testing.T, b *bundle) {
	sequence := b.publishSequence(t, 1, sequenceLength)
	one := b.join(t, SinkConfig{Limit: sequenceLength})
	out := one.takeSequence(t, sequence)
	two := b.join(t, SinkConfig{})
	b.publishSequence(t, sequenceLength+1, 2*sequenceLength)
	two.sink.RequireQuiet(t)

	// The first member begins to stop. The standby must still wait, because deliveries are in flight.
	one.cancel()
	settled := settleFirstOfSeveral(out)
	two.sink.RequireQuiet(t)
	b.publishSequence(t, 2*sequenceLength+1, 3*sequenceLength)
	two.sink.RequireQuiet(t)
	returnScrambled(out[settled:])
	one.stop(t)
	two.requireSequence(t, sequenceIDs(settled+1, 3*sequenceLength))
	two.stop(t)
}

// publishSequence publishes the messages with these numbers, all of one key.
func (b *bundle) publishSequence(t *testing.T, first, last int) (sequence []string) {
	t.Helper()
	sequence = sequenceIDs(first, last)
	for _, id := range sequence {
		b.publish(t, &handler.Message{ID: id, Key: []byte("one key")})
	}
	return sequence
}

func sequenceIDs(first, last int) (sequence []string) {
	for i := first; i <= last; i++ {
		sequence = append(sequence, fmt.Sprintf("evt_%d", i))
	}
	return sequence
}

// takeSequence requires deliveries with these ids and leaves them in flight. If the transport limits the
// deliveries in flight for one key, the start of the sequence is enough.
func (m *member) takeSequence(t *testing.T, sequence []string) []*handler.Delivery {
	t.Helper()
	out := m.holdOfKey(t, len(sequence))
	require.Equal(t, sequence[:len(out)], deliveredIDs(out))
	return out
}

// requireSequence requires deliveries with these ids and settles them.
func (m *member) requireSequence(t *testing.T, sequence []string) {
	t.Helper()
	if m.features.limitsKey() { // the next message may arrive only after the previous one is settled
		require.Equal(t, sequence, ids(m.collect(t, len(sequence))))
		return
	}
	for _, d := range m.takeSequence(t, sequence) {
		d.Settled()
	}
}

// settleFirstOfSeveral settles the first delivery, unless it is the only one. So at least one stays in
// flight. It returns the number that it has settled, 0 or 1.
func settleFirstOfSeveral(out []*handler.Delivery) int {
	if len(out) == 1 {
		return 0
	}
	out[0].Settled()
	return 1
}

// returnScrambled returns the deliveries out of order: odd indexes descending,
// then even indexes ascending.
func returnScrambled(out []*handler.Delivery) {
	for i := range out {
		if at := len(out) - 1 - i; at%2 == 1 {
			out[at].Returned(errRetry)
		}
	}
	for i := 0; i < len(out); i += 2 {
		out[i].Returned(errRetry)
	}
}
