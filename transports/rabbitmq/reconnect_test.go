package rabbitmq_test

import (
	"context"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/rabbitmq"
	"github.com/semel-go/semel/transports/transporttest"
)

// The connection was cut, the channel closed, the queue deleted, or
// the broker unavailable. The consumer stalled forever and reported itself
// healthy (watermill#262, knative eventing-rabbitmq#1369).
func TestSource_Recovers(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	tests := []struct {
		name  string
		fault func(t *testing.T, b *testBundle, l *testNetwork, r *running)
	}{
		{name: "ConnectionCut", fault: func(_ *testing.T, _ *testBundle, l *testNetwork, _ *running) {
			l.cut(false)
		}},
		{name: "ConnectionClosedByServer", fault: func(_ *testing.T, _ *testBundle, l *testNetwork, _ *running) {
			l.each(func(w *testConn) { // connection.close 320, as when an operator closes it
				w.inject(10, 50, append([]byte{1, 64, 6}, "FORCED\x00\x00\x00\x00"...))
			})
		}},
		{name: "ConsumerCancelled", fault: func(t *testing.T, b *testBundle, _ *testNetwork, _ *running) {
			_, err := b.channel.QueueDelete(b.queue, false, false, false)
			require.NoError(t, err)
		}},
		{name: "BrokerUnavailable", fault: func(t *testing.T, _ *testBundle, l *testNetwork, r *running) {
			l.cut(true)
			r.await(t, rabbitmq.Connecting)
			tried := l.dialled()
			require.Eventually(t, func() bool { return l.dialled() > tried+2 }, waitTimeout, tick, "the source gave up")
			require.ErrorIs(t, r.source.Stats().LastError, errNetworkDown)
			l.restore()
		}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			l := &testNetwork{}
			config := b.sourceConfig()
			config.Dial = l.dial
			config.Declare = func(ch *amqp.Channel) error {
				_, err := ch.QueueDeclare(b.queue, true, false, false, false, nil)
				return err
			}
			r := run(t, config, transporttest.SinkConfig{})
			b.publish(t, text("before"))
			before := r.next(t, "before")
			failures := r.source.Stats().Failures

			tt.fault(t, b, l, r)
			requireRevoked(t, before)
			require.Eventually(t, func() bool { return r.source.Stats().Failures > failures }, waitTimeout, tick)
			require.Error(t, r.source.Stats().LastError)
			before.Settled() // too late, and harmless

			r.await(t, rabbitmq.Consuming)
			b.publish(t, text("after"))
			for d := r.sink.Next(t); ; d = r.sink.Next(t) {
				d.Settled()
				if d.Message.ID == "after" {
					break
				}
				require.Equal(t, "before", d.Message.ID) // redelivered unless the queue was deleted
			}
			r.stop(t)
			b.requireEmpty(t)
		})
	}
}

// The broker closes the channel after an acknowledgement with an
// unknown tag. The connection stays open.
func TestSource_ChannelClosedByServer(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	l := &testNetwork{}
	var ours *amqp.Channel
	config := b.sourceConfig()
	config.Dial = l.dial
	config.Declare = func(ch *amqp.Channel) error {
		ours = ch // breaks Declare's contract in order to send the bad tag
		return nil
	}
	r := run(t, config, transporttest.SinkConfig{})
	b.publish(t, text("a"))
	d := r.next(t, "a")

	require.NoError(t, ours.Ack(4711, false))
	requireRevoked(t, d)
	d.Settled()

	again := r.next(t, "a")
	require.True(t, again.Message.Origin.Redelivered)
	again.Settled()
	require.ErrorContains(t, r.source.Stats().LastError, "unknown delivery tag")
	require.Equal(t, 1, l.dialled(), "the connection was not kept")
	r.stop(t)
	b.requireEmpty(t)
}

// Acknowledgements for a channel that had been replaced closed the new
// one, whose acknowledgements then closed the next, and so on
// (amqp091-go#296).
func TestSource_AnswersAfterTheChannelWasReplaced(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	l := &testNetwork{}
	config := b.sourceConfig()
	config.Dial = l.dial
	r := run(t, config, transporttest.SinkConfig{})
	b.publish(t, text("settled"), text("returned"))
	settled, returned := r.next(t, "settled"), r.next(t, "returned")
	l.cut(false)
	settledAgain, returnedAgain := r.next(t, "settled"), r.next(t, "returned")
	failures := r.source.Stats().Failures

	settled.Settled() // tags 1 and 2 are in use on the new channel too
	returned.Returned(errGiveBack)
	returned.Settled()
	settledAgain.Settled()
	returnedAgain.Settled()

	r.stop(t)
	b.requireEmpty(t)
	require.Equal(t, failures, r.source.Stats().Failures)
}

// If a sink ends a delivery twice, the source answers only once. Otherwise the
// broker would close the shared channel.
func TestSource_AnswersOnce(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	b.publish(t, text("a"), text("b"))
	ctx, cancel := context.WithCancel(t.Context())
	source := rabbitmq.NewSource(b.sourceConfig())
	err := source.Run(ctx, sinkFunc(func(_ context.Context, d *handler.Delivery) error {
		d.Settled()
		d.Settled()
		d.Returned(errGiveBack)
		if d.Message.ID == "b" {
			cancel()
		}
		return nil
	}))

	require.NoError(t, err)
	require.Equal(t, uint64(0), source.Stats().Failures)
	require.Equal(t, 0, source.Stats().InFlight)
	b.requireEmpty(t)
}

type sinkFunc func(context.Context, *handler.Delivery) error

func (f sinkFunc) Deliver(ctx context.Context, d *handler.Delivery) error { return f(ctx, d) }

// The broker stops reading, and an acknowledgement blocks in the
// socket. Without a write deadline, the client library would hold the lock that
// it needs to close the connection.
func TestSource_AnswerBlocks(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	l := &testNetwork{}
	config := b.sourceConfig()
	config.Dial = l.dial
	config.RequestTimeout = testkit.ShortTimeout
	r := run(t, config, transporttest.SinkConfig{})
	b.publish(t, text("a"))
	d := r.next(t, "a")
	l.each((*testConn).stall)
	d.Settled() // returns when the write has timed out

	r.next(t, "a").Settled()
	r.stop(t)
	b.requireEmpty(t)
}

// RabbitMQ 4.3 reports a consumer timeout as basic.cancel, and the error blamed only a
// deleted queue. That frame has no reason, so a deletion stands in for the timeout here.
func TestSource_CancelNamesTheConsumerTimeout(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	config := b.sourceConfig()
	config.Declare = func(ch *amqp.Channel) error {
		_, err := ch.QueueDeclare(b.queue, true, false, false, false, nil)
		return err
	}
	r := run(t, config, transporttest.SinkConfig{})
	r.await(t, rabbitmq.Consuming)

	_, err := b.channel.QueueDelete(b.queue, false, false, false)
	require.NoError(t, err)

	require.Eventually(t, func() bool { return r.source.Stats().Failures > 0 }, waitTimeout, tick)
	require.ErrorContains(t, r.source.Stats().LastError, "consumer timeout")
}
