package rabbitmq_test

import (
	"context"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/brokertest"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/rabbitmq"
)

// exchange declares a fanout exchange and, if bound is true, binds the bundle's
// queue to it.
func (b *testBundle) exchange(t *testing.T, name string, bound bool) string {
	t.Helper()
	name = b.queue + "." + name
	require.NoError(t, b.channel.ExchangeDeclare(name, amqp.ExchangeFanout, false, false, false, false, nil))
	t.Cleanup(func() { require.NoError(t, b.channel.ExchangeDelete(name, false, false)) })
	if bound {
		require.NoError(t, b.channel.QueueBind(b.queue, "", name, false, nil))
	}
	return name
}

// byTopic selects a message's exchange as outbox.AggregateType does.
func byTopic(msg *handler.Message) string { return msg.Origin.Topic }

func to(exchange, id string) *handler.Message {
	return &handler.Message{ID: id, Origin: handler.Origin{Topic: exchange}}
}

// publishEach publishes messages to each of the exchanges in turn.
func publishEach(ctx context.Context, p *rabbitmq.Publisher, rounds int, exchanges ...string) map[string][]error {
	var msgs []*handler.Message
	for range rounds {
		for _, exchange := range exchanges {
			msgs = append(msgs, to(exchange, "a"))
		}
	}
	errs := make(map[string][]error)
	for i, err := range p.Publish(ctx, msgs) {
		errs[msgs[i].Origin.Topic] = append(errs[msgs[i].Origin.Topic], err)
	}
	return errs
}

// Each message has its own exchange and routing key. A return does not affect a
// message with the same id on another exchange.
func TestPublisher_ExchangeOf(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	bound, unbound := b.exchange(t, "bound", true), b.exchange(t, "unbound", false)
	p := b.newPublisher(t, rabbitmq.PublisherConfig{ExchangeOf: byTopic, RoutingKey: func(msg *handler.Message) string { return "key of " + msg.ID }})

	errs := publishEach(t.Context(), p, 50, unbound, bound)

	for i := range 50 {
		require.NoError(t, errs[bound][i])
		require.ErrorIs(t, errs[unbound][i], rabbitmq.ErrUnroutable)
		require.ErrorContains(t, errs[unbound][i], unbound)
	}
	require.Equal(t, 50, b.ready(t))
	d, ok, err := b.channel.Get(b.queue, true)
	require.NoError(t, err)
	require.True(t, ok)
	require.Equal(t, []string{bound, "key of a"}, []string{d.Exchange, d.RoutingKey})
}

// A missing exchange may be declared later in a deployment, so the error is not
// permanent. The channel stays open, and messages to other exchanges succeed.
func TestPublisher_ExchangeMissing(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	bound, missing := b.exchange(t, "bound", true), b.queue+".missing"
	p := b.newPublisher(t, rabbitmq.PublisherConfig{ExchangeOf: byTopic})

	errs := publishEach(t.Context(), p, 50, bound, missing)

	for i := range 50 {
		require.NoError(t, errs[bound][i])
		require.ErrorIs(t, errs[missing][i], rabbitmq.ErrExchangeRefused)
		require.ErrorContains(t, errs[missing][i], "no exchange '"+missing+"'")
		require.False(t, handler.IsPermanent(errs[missing][i]))
		require.False(t, handler.IsUnavailable(errs[missing][i]), "the broker is available")
	}
	require.Equal(t, 50, b.ready(t))
	require.Zero(t, p.Stats().Failures, "the channel ended")

	b.exchange(t, "missing", true)
	testkit.Await(t, "a publication to the new exchange", func() bool { return publishOne(t.Context(), p, to(missing, "b")) == nil })
	require.Equal(t, 51, b.ready(t))
}

// An exchange is deleted while messages to other exchanges are unconfirmed. The
// publisher resends those messages.
func TestPublisher_ExchangeDeleted(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	bound, deleted := b.exchange(t, "bound", true), b.exchange(t, "deleted", true)
	p := b.newPublisher(t, rabbitmq.PublisherConfig{ExchangeOf: byTopic})
	for _, errs := range publishEach(t.Context(), p, 1, bound, deleted) {
		require.NoError(t, errs[0])
	}
	require.NoError(t, b.channel.ExchangeDelete(deleted, false, false))

	errs := publishEach(t.Context(), p, 50, bound, deleted)

	for i := range 50 {
		require.Error(t, errs[deleted][i])
		require.False(t, handler.IsPermanent(errs[deleted][i]))
		require.NoError(t, errs[bound][i])
	}
	require.ErrorIs(t, errs[deleted][0], rabbitmq.ErrExchangeRefused, "it was unconfirmed when the channel closed")
	require.ErrorContains(t, errs[deleted][0], "no exchange '"+deleted+"'")

	require.Eventually(t, func() bool { return p.Stats().Failures == 1 }, waitTimeout, tick)
	errs = publishEach(t.Context(), p, 50, bound, deleted)
	for i := range 50 {
		require.NoError(t, errs[bound][i], "the channel closes only once")
		require.ErrorIs(t, errs[deleted][i], rabbitmq.ErrExchangeRefused)
	}
	require.Equal(t, uint64(1), p.Stats().Failures)
}

// Publishing to a forbidden exchange closes the channel. The publisher retries
// it periodically, and other messages succeed in between.
func TestPublisher_ExchangeForbidden(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	bound, forbidden := b.exchange(t, "bound", true), b.exchange(t, "forbidden", true)
	url := brokertest.RabbitMQUser(t, "s3cret", "^$", `\.bound$`, "^$")
	p := b.newPublisher(t, rabbitmq.PublisherConfig{URL: url, ExchangeOf: byTopic})
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	var passed int
	for round := range 20 {
		errs := publishEach(ctx, p, 1, forbidden, bound)

		require.ErrorIs(t, errs[forbidden][0], rabbitmq.ErrExchangeRefused)
		require.ErrorContains(t, errs[forbidden][0], "ACCESS_REFUSED")
		require.False(t, handler.IsPermanent(errs[forbidden][0]))
		require.False(t, handler.IsUnavailable(errs[forbidden][0]))
		if err := errs[bound][0]; err == nil {
			passed++
		} else {
			require.True(t, handler.IsUnavailable(err), "round %d: %v", round, err)
		}
	}
	require.Positive(t, passed)
	require.Less(t, p.Stats().Failures, uint64(20), "not each attempt ends the channel")
}
