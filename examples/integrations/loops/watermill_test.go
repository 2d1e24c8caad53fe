package loops_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"

	wm "github.com/ThreeDotsLabs/watermill"
	wmamqp "github.com/ThreeDotsLabs/watermill-amqp/v3/pkg/amqp"
	wmkafka "github.com/ThreeDotsLabs/watermill-kafka/v3/pkg/kafka"
	"github.com/ThreeDotsLabs/watermill/message"
	amqp "github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/examples/integrations/loops/watermill"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit/brokertest"
)

// route runs a router until ctx ends. The outer middleware sees the answers of Semel's.
func (s *service) route(ctx context.Context, subscriber message.Subscriber, topic string, outer ...message.HandlerMiddleware) error {
	router := message.NewDefaultRouter(nil)
	router.AddMiddleware(outer...)
	router.AddConsumerHandler("shipping", topic, subscriber, func(m *message.Message) error {
		return s.ship(m.Context(), watermill.Tx(m), &handler.Message{ID: m.UUID, Payload: m.Payload})
	}).AddMiddleware(watermill.Middleware(s.open))
	return errors.Join(router.Run(ctx), subscriber.Close())
}

func TestWatermill_Kafka(t *testing.T) {
	t.Parallel()

	b, addresses, name := newTopic(t, wmkafka.UUIDHeaderKey)
	runScenario(t, b, func(ctx context.Context, s *service) error {
		subscriber, err := wmkafka.NewSubscriber(wmkafka.SubscriberConfig{
			Brokers: addresses, ConsumerGroup: name, OverwriteSaramaConfig: saramaConfig(), Unmarshaler: wmkafka.DefaultMarshaler{},
		}, nil)
		if err != nil {
			return err
		}
		return s.route(ctx, subscriber, name)
	})
}

// The middleware returned each unsettled message at once, until a quorum queue dropped it.
// With Watermill's own marshaler, the one return at a shutdown was enough for that.
func TestWatermill_QuorumQueue(t *testing.T) {
	t.Parallel()

	quorum := amqp.Table{"x-queue-type": "quorum"}
	queue := brokertest.NewQueue(t, brokertest.QueueConfig{Arguments: quorum})
	var unacknowledged atomic.Int64 // AMQP has no count of the messages that a consumer holds
	count := func(next message.HandlerFunc) message.HandlerFunc {
		return func(m *message.Message) ([]*message.Message, error) {
			produced, err := next(m)
			if err == nil {
				unacknowledged.Add(-1)
			} else if m.Context().Err() == nil {
				t.Errorf("a message was returned before the shutdown: %v", err)
			}
			return produced, err
		}
	}

	runScenario(t, broker{
		publish: func(id, payload string) {
			unacknowledged.Add(1)
			msg, err := watermill.Marshaler{}.Marshal(message.NewMessage(id, []byte(payload)))
			require.NoError(t, err)
			require.NoError(t, queue.Channel.PublishWithContext(t.Context(), "", queue.Name, false, false, msg))
		},
		unacknowledged: func() int { return int(unacknowledged.Load()) },
	}, func(ctx context.Context, s *service) error {
		config := wmamqp.NewDurableQueueConfig(queue.URL)
		config.Queue.Arguments = quorum
		config.Marshaler = watermill.Marshaler{}
		subscriber, err := wmamqp.NewSubscriber(config, wm.NopLogger{})
		if err != nil {
			return err
		}
		return s.route(ctx, subscriber, queue.Name, count)
	})
}

func TestWatermill_ReturnedMessagesAreRefused(t *testing.T) {
	t.Parallel()

	s := newService(t)

	produced, err := watermill.Middleware(s.open)(message.PassthroughHandler)(message.NewMessage("a", nil))

	require.NoError(t, err)
	require.Empty(t, produced)
	s.requireRows("SELECT reason FROM dead", "permanent")
}

// A void UUID must stay empty. As a text, it would make all such messages copies of the first.
func TestWatermill_MarshalerTakesAllHeaders(t *testing.T) {
	t.Parallel()

	headers := amqp.Table{wmamqp.DefaultMessageUUIDHeaderKey: nil, "x-delivery-count": int64(1), "tenant": []byte("acme")}

	m, err := watermill.Marshaler{}.Unmarshal(amqp.Delivery{Headers: headers})

	require.NoError(t, err)
	require.Empty(t, m.UUID)
	require.Equal(t, message.Metadata{"x-delivery-count": "1", "tenant": "acme"}, m.Metadata)
}
