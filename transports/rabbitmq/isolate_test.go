package rabbitmq_test

import (
	"strconv"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit/brokertest"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/rabbitmq"
)

// publishAmongOthers publishes msg between 40 good messages, requires that those
// succeed, and returns the result of msg.
func publishAmongOthers(t *testing.T, p *rabbitmq.Publisher, msg *handler.Message) error {
	t.Helper()
	const middle = 20
	msgs := make([]*handler.Message, 2*middle+1)
	for i := range msgs {
		msgs[i] = &handler.Message{ID: strconv.Itoa(i), Type: "good"}
	}
	msgs[middle] = msg
	errs := p.Publish(t.Context(), msgs)
	for i, err := range errs {
		if i != middle {
			require.NoError(t, err)
		}
	}
	require.False(t, handler.IsUnavailable(errs[middle]), "%v", errs[middle])
	return errs[middle]
}

// A message above max_message_size closed the channel, which counted as
// an outage. It fails permanently, and its neighbours are published once.
func TestPublisher_AboveBrokerLimit(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	limit := 16 << 20 // the broker's default
	if brokertest.RabbitMQMajor(t, b.url) < 4 {
		limit = 128 << 20
	}
	p := b.newPublisher(t, rabbitmq.PublisherConfig{MaxPayload: 2 * limit, RequestTimeout: waitTimeout})

	err := publishAmongOthers(t, p, &handler.Message{ID: "large", Payload: make([]byte, limit+1)})

	require.ErrorIs(t, err, handler.ErrPayloadTooLarge)
	require.True(t, handler.IsPermanent(err))
	require.Equal(t, 40, b.ready(t))
}

// The broker refuses a small message while others are unconfirmed. The
// publisher finds that message, and only it fails.
func TestPublisher_FindsRefusedMessage(t *testing.T) {
	t.Parallel()
	services.Long(t)

	node := brokertest.NewRabbitMQNode(t)
	node.Control(t, "eval", "application:set_env(rabbit, max_message_size, 4096), persistent_term:put(max_message_size, 4096).")
	node.Control(t, "set_topic_permissions", "guest", "amq.topic", "^good$", ".*")
	b := &testBundle{url: node.URL}
	p := b.newPublisher(t, rabbitmq.PublisherConfig{
		Exchange: "amq.topic", RoutingKey: func(msg *handler.Message) string { return msg.Type },
		Declare: func(ch *amqp.Channel) error {
			if _, err := ch.QueueDeclare("events", true, false, false, false, nil); err != nil {
				return err
			}
			return ch.QueueBind("events", "#", "amq.topic", false, nil)
		},
	})

	for _, size := range []int{5000, 2 << 20} {
		require.ErrorIs(t, publishAmongOthers(t, p, &handler.Message{Type: "good", Payload: make([]byte, size)}), handler.ErrPayloadTooLarge)
	}
	err := publishAmongOthers(t, p, &handler.Message{Type: "forbidden"})
	require.ErrorIs(t, err, rabbitmq.ErrMessageRefused)
	require.False(t, handler.IsPermanent(err))
	err = publishAmongOthers(t, p, &handler.Message{Type: "good", Headers: handler.Headers{{Name: "large", Value: make([]byte, 200_000)}}})
	require.True(t, handler.IsPermanent(err))
}
