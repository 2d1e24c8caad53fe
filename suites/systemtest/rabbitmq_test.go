package systemtest_test

import (
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/brokertest"
	"github.com/semel-go/semel/transports/rabbitmq"
)

// queue is a durable queue of the test's own on the real broker.
type queue struct{ *brokertest.Queue }

func newQueue(t *testing.T, p destination) *queue {
	t.Helper()
	return &queue{brokertest.NewQueue(t, brokertest.QueueConfig{
		SingleActive: p.singleActive, DeliveryLimit: p.deliveryLimit, Publisher: rabbitmq.PublisherConfig{MaxPayload: largestRecord},
	})}
}

func (q *queue) sourceSpec() sourceSpec {
	return sourceSpec{Kind: onRabbitMQ, Queue: q.QueueAddress, Prefetch: 200}
}

// left returns the number of ready messages. Without consumers, that includes
// all unacknowledged ones.
//
// It gets and requeues a message. A plain length query overtakes pending
// requeues, and would miss them.
func (q *queue) left(t *testing.T) int {
	t.Helper()
	d, ok, err := q.Channel.Get(q.Name, false)
	require.NoError(t, err)
	if !ok {
		return 0
	}
	require.NoError(t, d.Nack(false, true))
	return int(d.MessageCount) + 1
}

// send publishes raw messages, like a third-party producer.
func (q *queue) send(t *testing.T, all ...amqp.Publishing) {
	t.Helper()
	for _, p := range all {
		p.DeliveryMode = amqp.Persistent
		require.NoError(t, q.Channel.PublishWithContext(t.Context(), "", q.Name, true, false, p))
	}
}
