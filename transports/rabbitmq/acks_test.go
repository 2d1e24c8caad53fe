package rabbitmq_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/transporttest"
)

// Deliveries that are settled close together share an acknowledgement frame.
func TestSource_AcknowledgesTogether(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	const messages = 100
	b := setup(t)
	for i := range messages {
		b.publish(t, text(fmt.Sprint(i)))
	}
	l := &testNetwork{}
	config := b.sourceConfig()
	config.Dial = l.dial
	r := run(t, config, transporttest.SinkConfig{})
	var out []*handler.Delivery
	for range messages {
		out = append(out, r.sink.Next(t))
	}
	for i := range out { // in pairs, the later one first
		out[i^1].Settled()
	}
	require.Eventually(t, func() bool {
		acks := l.acknowledged()
		return len(acks) > 0 && acks[len(acks)-1] == ack{messages, true}
	}, waitTimeout, tick)
	require.Less(t, len(l.acknowledged()), messages/2, "a frame should cover at least two deliveries")
	r.stop(t)
	b.requireEmpty(t)
}

// A slow message does not delay other acknowledgements. Otherwise the prefetch
// would fill up and the broker would stop sending.
func TestSource_SlowDeliveryDoesNotDelayAcks(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	const prefetch, messages = 10, 100
	b := setup(t)
	for i := range messages {
		b.publish(t, text(fmt.Sprint(i)))
	}
	l := &testNetwork{}
	config := b.sourceConfig()
	config.Dial, config.Prefetch = l.dial, prefetch
	r := run(t, config, transporttest.SinkConfig{})
	slow := r.next(t, "0")
	for range messages - 1 {
		r.sink.Next(t).Settled()
	}
	require.Eventually(t, func() bool { return len(l.acknowledged()) == messages-1 }, waitTimeout, tick)
	for _, a := range l.acknowledged() {
		require.False(t, a.multiple, "the acknowledgement of tag %d covered the unsettled first delivery", a.tag)
	}
	slow.Settled()
	r.stop(t)
	b.requireEmpty(t)
}

// Settling the last delivery in flight sends all pending acknowledgements
// immediately.
func TestSource_LastDeliveryFlushesAcks(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	b.publish(t, text("a"), text("b"), text("c"))
	l := &testNetwork{}
	config := b.sourceConfig()
	config.Dial = l.dial
	r := run(t, config, transporttest.SinkConfig{})
	var out []*handler.Delivery
	for range 3 {
		out = append(out, r.sink.Next(t))
	}
	for _, d := range out {
		d.Settled()
	}
	acks := l.acknowledged()
	require.NotEmpty(t, acks)
	require.Equal(t, ack{3, true}, acks[len(acks)-1])
	r.stop(t)
	b.requireEmpty(t)
}

// Settled deliveries are acknowledged before the channel closes, even if
// another delivery exceeds the drain timeout.
func TestSource_AcknowledgesBeforeClose(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	b.publish(t, text("a"), text("b"))
	config := b.sourceConfig()
	config.Prefetch = 1000 // the batch size is never reached
	config.DrainTimeout = time.Nanosecond
	r := run(t, config, transporttest.SinkConfig{})
	slow := r.next(t, "a")
	later := r.next(t, "b")
	later.Settled() // first, because the drain does not wait for it
	r.cancel()
	require.Error(t, r.ended(t), "a is still in flight")
	require.Equal(t, 1, b.requeued(t))
	slow.Settled() // too late, and harmless
}
