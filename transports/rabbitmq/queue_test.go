package rabbitmq_test

import (
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/rabbitmq"
	"github.com/semel-go/semel/transports/transporttest"
)

// A source on a stream never saw the messages published before its start.
// Run refuses a stream, also when it cannot read the queue's arguments.
func TestSource_RefusesStream(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name, suffix string
		exclusive    bool
	}{
		{name: "Shared"},
		{name: "InOrder", exclusive: true},
		{name: "ArgumentsUnreadable", suffix: strings.Repeat("x", 150)},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			b.remove(t)
			b.queue += tt.suffix
			b.declare(t, amqp.Table{"x-queue-type": "stream", "x-max-age": "1D"})
			config := b.sourceConfig()
			config.Exclusive = tt.exclusive

			require.ErrorIs(t, run(t, config, transporttest.SinkConfig{}).ended(t), rabbitmq.ErrStream)
		})
	}
}

// An operator replaces the queue of a running source with a stream. The
// source reports it and waits for a queue that it can consume.
func TestSource_QueueReplacedByStream(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	r := run(t, b.sourceConfig(), transporttest.SinkConfig{})
	r.await(t, rabbitmq.Consuming)

	b.redeclare(t, false, false, amqp.Table{"x-queue-type": "stream"})
	require.Eventually(t, func() bool { return errors.Is(r.source.Stats().LastError, rabbitmq.ErrStream) }, waitTimeout, tick)

	b.redeclare(t, false, false, nil)
	b.publish(t, text("a"))
	r.next(t, "a").Settled()
}

// Without a consumer that the broker could cancel, the source missed the replacement and consumed
// the stream. So did a source that found no queue just before the stream was declared.
func TestSource_QueueReplacedByStreamBetweenChannels(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	tests := []struct {
		name, suffix string
		exclusive    bool
	}{
		{name: "Shared"},
		{name: "InOrder", exclusive: true},
		{name: "ArgumentsUnreadable", suffix: strings.Repeat("x", 150)},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			b.remove(t)
			b.queue += tt.suffix
			b.declare(t, nil)
			var first atomic.Pointer[amqp.Channel]
			config := b.sourceConfig()
			config.Exclusive = tt.exclusive
			replaced := make(chan struct{})
			release := sync.OnceFunc(func() { close(replaced) })
			defer release()
			config.Declare = func(ch *amqp.Channel) error {
				if !first.CompareAndSwap(nil, ch) {
					<-replaced
				}
				return nil
			}
			r := run(t, config, transporttest.SinkConfig{})
			r.await(t, rabbitmq.Consuming)

			require.NoError(t, first.Load().Close())
			b.redeclare(t, false, false, amqp.Table{"x-queue-type": "stream"})
			release()

			testkit.Await(t, "the refusal", func() bool { return errors.Is(r.source.Stats().LastError, rabbitmq.ErrStream) })
		})
	}
}
