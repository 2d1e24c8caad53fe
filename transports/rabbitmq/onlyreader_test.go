package rabbitmq_test

import (
	"bytes"
	"slices"
	"strconv"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/rabbitmq"
	"github.com/semel-go/semel/transports/transporttest"
)

// setupQuorum makes an ordinary quorum queue with a delivery limit and n messages.
func setupQuorum(t *testing.T, n int) *testBundle {
	t.Helper()
	b := setup(t)
	b.redeclare(t, false, false, amqp.Table{"x-queue-type": "quorum", "x-delivery-limit": 20})
	b.publish(t, numbered(1, n)...)
	b.awaitReady(t, n)
	return b
}

func (b *testBundle) awaitReady(t *testing.T, n int) {
	t.Helper()
	testkit.Await(t, strconv.Itoa(n)+" ready messages", func() bool { return b.ready(t) == n })
}

// The only reader of a quorum queue nacked its messages as the engine returned them, and the
// queue kept that order. They now return in their own order, and each counts one return.
func TestSource_OnlyReaderReturnsInOrder(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for _, end := range []string{"Stop", "ExpiredHold"} {
		t.Run(end, func(t *testing.T) {
			t.Parallel()

			const messages, prefetch = 9, 6
			b := setupQuorum(t, messages)
			config := b.sourceConfig()
			config.Prefetch, config.HoldTime = prefetch, time.Millisecond
			r := run(t, config, transporttest.SinkConfig{Limit: 3})
			out := []*handler.Delivery{r.next(t, "1"), r.next(t, "2"), r.next(t, "3")}
			r.sink.AwaitBlocked(t)

			if end == "Stop" {
				r.cancel()
			} else {
				r.source.Pause()
				requireRevoked(t, out[0])
			}
			r.sink.Refuse(errGiveBack)
			for _, d := range slices.Backward(out) {
				d.Returned(errGiveBack)
			}
			r.stop(t)

			b.awaitReady(t, messages)
			for n := 1; n <= messages; n++ {
				d, _, err := b.channel.Get(b.queue, true)
				require.NoError(t, err)
				require.Equal(t, strconv.Itoa(n), d.MessageId)
				require.Equal(t, n <= prefetch, d.Redelivered)
				count, _ := d.Headers["x-delivery-count"].(int64)
				require.LessOrEqual(t, count, int64(1))
			}
		})
	}
}

// A pause ended while the engine still had a revoked message of a classic queue.
// The source consumed again, and got the later messages first.
func TestSource_OnlyReaderResumesInOrder(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	b.publish(t, numbered(1, 2)...)
	r := run(t, b.sourceConfig(), transporttest.SinkConfig{})
	first, second := r.next(t, "1"), r.next(t, "2")
	r.source.Pause()
	r.await(t, rabbitmq.Paused)
	second.Returned(errGiveBack)

	r.source.Resume()
	r.await(t, rabbitmq.Consuming)
	first.Returned(errGiveBack)

	r.next(t, "1").Settled()
	r.next(t, "2").Settled()
	r.stop(t)
	b.requireEmpty(t)
}

// A paused reader must not collect the new messages of an empty queue, because their
// return would count against the delivery limit.
func TestSource_OnlyReaderCollectsNothingInPause(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setupQuorum(t, 0)
	r := run(t, b.sourceConfig(), transporttest.SinkConfig{})
	r.await(t, rabbitmq.Consuming)
	r.source.Pause()
	r.await(t, rabbitmq.Paused)

	q, err := b.channel.QueueDeclarePassive(b.queue, true, false, false, false, nil)

	require.NoError(t, err)
	require.Zero(t, q.Consumers)
}

// RabbitMQ 4.3 counts a closed channel against the delivery limit, but no nack. So there a source
// that stops still nacks. The network changes the version in the greeting of the tests' broker.
func TestSource_NacksWhereClosingCounts(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setupQuorum(t, 2)
	l := &testNetwork{onFrame: func(payload []byte) {
		_, value, isGreeting := bytes.Cut(payload, []byte("\x07versionS"))
		if isGreeting {
			copy(value[4:], "4.3.0") // after the length
		}
	}}
	config := b.sourceConfig()
	config.Dial, config.DrainTimeout = l.dial, time.Hour
	r := run(t, config, transporttest.SinkConfig{})
	started, waiting := r.next(t, "1"), r.next(t, "2")

	r.cancel()
	waiting.Returned(errGiveBack)

	b.awaitReady(t, 1) // while the channel is open for the started message
	started.Settled()
	require.NoError(t, r.ended(t))
}

// The only reader stayed subscribed while it drained or held. Each acknowledgement then fetched
// another message, whose return counted against the delivery limit. Here the first return drops it.
func TestSource_OnlyReaderSparesBacklog(t *testing.T) {
	t.Parallel()

	for _, end := range []string{"Stop", "Pause"} {
		t.Run(end, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			b.redeclare(t, false, false, amqp.Table{"x-queue-type": "quorum", "x-delivery-limit": 0})
			b.publish(t, numbered(1, 5)...)
			b.awaitReady(t, 5)
			config := b.sourceConfig()
			config.Prefetch = 2
			r := run(t, config, transporttest.SinkConfig{})
			first, second := r.next(t, "1"), r.next(t, "2")

			if end == "Stop" {
				r.cancel()
				r.await(t, rabbitmq.Draining)
			} else {
				r.source.Pause()
				r.await(t, rabbitmq.Paused)
			}
			first.Settled()
			second.Settled()
			r.stop(t)

			for _, id := range []string{"3", "4", "5"} {
				d, _, err := b.channel.Get(b.queue, true)
				require.NoError(t, err)
				require.Equal(t, id, d.MessageId)
			}
		})
	}
}

// A stop follows an acknowledgement at once. If the source cancels while the next messages are
// on their way, the queue gets them back before the earlier ones.
func TestSource_OnlyReaderLetsMessagesArrive(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	const rounds, prefetch = 8, 4
	b := setupQuorum(t, rounds+2*prefetch)
	config := b.sourceConfig()
	config.Prefetch = prefetch
	for n := 1; n <= rounds; n++ {
		r := run(t, config, transporttest.SinkConfig{Limit: 1})
		d := r.next(t, strconv.Itoa(n))
		r.sink.AwaitBlocked(t)
		d.Settled()
		next := r.next(t, strconv.Itoa(n+1))
		r.cancel()
		r.sink.Refuse(errGiveBack)
		next.Returned(errGiveBack)
		r.stop(t)
		b.awaitReady(t, rounds+2*prefetch-n)
	}
}
