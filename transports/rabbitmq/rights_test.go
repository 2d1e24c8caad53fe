package rabbitmq_test

import (
	"context"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/brokertest"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/rabbitmq"
	"github.com/semel-go/semel/transports/transporttest"
)

// The user may only read the test queues. The subtests share it, because
// creating a user takes a second.
func TestRights(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	const secret = "s3cret"
	url := brokertest.RabbitMQUser(t, secret, "^$", "^$", "^semel-test-")

	// A source needs only the read permission. It logs the failed inspection
	// once, at Info, and starts even on a queue that is not durable.
	t.Run("SourceThatMayOnlyRead", func(t *testing.T) {
		t.Parallel()

		b := setup(t)
		b.redeclare(t, true, false, amqp.Table{"x-message-ttl": 60_000})
		log := &logBuffer{}
		config := b.sourceConfig()
		config.URL, config.Logger = url, log.logger()
		r := run(t, config, transporttest.SinkConfig{})
		b.publish(t, text("a"))
		r.next(t, "a").Settled()
		r.stop(t)

		require.Zero(t, r.source.Stats().Failures)
		b.requireEmpty(t)
		lines := log.Lines("")
		require.Len(t, lines, 1)
		for _, part := range []string{"level=INFO", cannotInspect, "ACCESS_REFUSED", b.queue} {
			require.Contains(t, lines[0], part)
		}
		require.NotContains(t, lines[0], secret)
	})

	t.Run("StreamThatMayOnlyBeRead", func(t *testing.T) {
		t.Parallel()

		b := setup(t)
		b.redeclare(t, false, false, amqp.Table{"x-queue-type": "stream"})
		config := b.sourceConfig()
		config.URL = url

		require.ErrorIs(t, run(t, config, transporttest.SinkConfig{}).ended(t), rabbitmq.ErrStream)
	})

	t.Run("SourceThatMayNotRead", func(t *testing.T) {
		t.Parallel()

		b := setup(t)
		b.remove(t)
		b.queue = "other-" + b.queue
		b.declare(t, nil)
		config := b.sourceConfig()
		config.URL = url
		err := run(t, config, transporttest.SinkConfig{}).ended(t)

		for _, part := range []string{"consume queue", "ACCESS_REFUSED", "access to queue '" + b.queue + "'"} {
			require.ErrorContains(t, err, part)
		}
		require.NotContains(t, err.Error(), secret)
	})

	t.Run("SourceThatMayNotDeclare", func(t *testing.T) {
		t.Parallel()

		b := setup(t)
		config := b.sourceConfig()
		config.URL = url
		config.Declare = func(ch *amqp.Channel) error {
			_, err := ch.QueueDeclare(b.queue, true, false, false, false, nil)
			return err
		}
		err := run(t, config, transporttest.SinkConfig{}).ended(t)

		require.ErrorContains(t, err, "declare the consumer's topology")
		require.ErrorContains(t, err, "ACCESS_REFUSED")
	})

	// The error is not permanent, because an operator can grant the permission.
	t.Run("PublisherThatMayNotWrite", func(t *testing.T) {
		t.Parallel()

		b := setup(t)
		p := b.newPublisher(t, rabbitmq.PublisherConfig{URL: url})
		for range 2 {
			err := publishOne(t.Context(), p, &handler.Message{ID: "a"})

			require.ErrorContains(t, err, "ACCESS_REFUSED")
			require.ErrorContains(t, err, `publish message "a"`)
			require.NotContains(t, err.Error(), secret)
			require.False(t, handler.IsPermanent(err))
		}
		b.requireEmpty(t)
	})
}

// An exclusive source may not read its queue, and the broker refuses it as if another consumer had the
// queue. The source must not pass for a healthy standby, because the queue has no consumer.
func TestSource_ExclusiveThatMayNotRead(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	config := b.sourceConfig()
	config.URL, config.Exclusive = brokertest.RabbitMQUser(t, "s3cret", "^semel-test-", "^$", "^$"), true
	r := run(t, config, transporttest.SinkConfig{})

	var err error
	testkit.Await(t, "an outage of the source", func() bool {
		_, err = r.source.Backlog(t.Context())
		return handler.IsBrokerDown(err)
	})
	require.ErrorContains(t, err, "the read permission may be missing")
	r.stop(t)
}

// With a wrong password, the publisher treats the broker as unavailable and
// reports the cause.
func TestPublisher_WrongPassword(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	p := b.newPublisher(t, rabbitmq.PublisherConfig{URL: withUser(b.url, "guest", "s3cret-wrong")})
	ctx, cancel := context.WithCancel(t.Context())
	result := make(chan error, 1)
	go func() { result <- publishOne(ctx, p, &handler.Message{ID: "a"}) }()
	require.Eventually(t, func() bool { return p.Stats().Failures > 1 }, waitTimeout, tick, "the publisher gave up")
	cancel()
	err := <-result

	require.ErrorContains(t, err, "username or password not allowed")
	require.True(t, handler.IsUnavailable(err))
	require.False(t, handler.IsPermanent(err))
	require.NotContains(t, err.Error(), "s3cret")
}
