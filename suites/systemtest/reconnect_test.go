package systemtest_test

import (
	"context"
	"net"
	"net/url"
	"testing"

	"github.com/jackc/pgx/v5"
	amqp "github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/faultproxy"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/rabbitmq"
)

// After a cut connection, a closed channel or a deleted queue, a
// consumer stalled or handled messages twice (watermill#262; knative
// eventing-rabbitmq#1369). Here each fault hits running, prefetched and queued
// messages.
func TestReconnect_OneEffectEach(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	tests := []struct {
		name  string
		lost  bool // the queued messages are lost, so the producer resends them
		fault func(t *testing.T, q *queue, proxy *faultproxy.Proxy, ours *amqp.Channel)
	}{
		{name: "ConnectionCut", fault: func(_ *testing.T, _ *queue, proxy *faultproxy.Proxy, _ *amqp.Channel) {
			proxy.Cut()
		}},
		{name: "ChannelClosedByServer", fault: func(t *testing.T, _ *queue, _ *faultproxy.Proxy, ours *amqp.Channel) {
			require.NoError(t, ours.Ack(1<<40, false)) // a tag that the broker does not know
		}},
		{name: "QueueDeleted", lost: true, fault: func(t *testing.T, q *queue, _ *faultproxy.Proxy, _ *amqp.Channel) {
			_, err := q.Channel.QueueDelete(q.Name, false, false, false)
			require.NoError(t, err)
		}},
	}
	for _, tt := range services.Sample(tests, 1) {
		t.Run(tt.name, func(t *testing.T) {
			const total = 400
			b := setup(t, onRabbitMQ, destination{})
			queue := b.broker.(*queue)
			address, err := url.Parse(queue.URL)
			require.NoError(t, err)
			proxy := faultproxy.New(t, net.JoinHostPort(address.Hostname(), address.Port()))
			address.Host = proxy.Addr()
			var ours *amqp.Channel
			config := queue.sourceSpec().rabbitmq(b.logger())
			config.URL = address.String()
			config.Declare = func(ch *amqp.Channel) error {
				ours = ch // normally forbidden: kept to provoke a channel error
				return queue.Declare(ch)
			}
			source := rabbitmq.NewSource(config)
			running, release := make(chan struct{}, total), make(chan struct{})
			r := b.run(t, b.inbox(t, b.Pool, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
				running <- struct{}{}
				<-release
				return effect(ctx, tx, msg)
			}, inbox.Config{}), source)
			sent := messages(0, total)
			send(t, queue, sent...)
			for range workers {
				<-running
			}
			testkit.Await(t, "a full prefetch in the engine", func() bool { return r.inFlight() == config.Prefetch })

			tt.fault(t, queue, proxy, ours)
			testkit.Await(t, "the source to report the failure", func() bool { return source.Stats().Failures > 0 })
			require.Error(t, source.Stats().LastError)
			testkit.Await(t, "the source to resume", func() bool { return source.Stats().State == rabbitmq.Consuming })
			if tt.lost {
				send(t, queue, sent...)
			}
			close(release) // the running handlers commit, but cannot acknowledge
			b.awaitEffects(t, total)
			r.finish(t)
			b.consumeRest(t)

			b.requireOneEffectEach(t, ids(sent))
			require.NotZero(t, r.in.Stats().Duplicates, "messages running during the fault were redelivered")
			require.Zero(t, r.in.Stats().FailedAttempts)
			require.Empty(t, b.letters(t))
		})
	}
}
