package semelmill_test

import (
	"testing"

	"github.com/ThreeDotsLabs/watermill/message"
	amqp "github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/inbox/semelmill"
)

// recordingMarshaler keeps the headers of the last delivery.
type recordingMarshaler struct {
	semelmill.AMQPMarshaler
	headers amqp.Table
}

func (r *recordingMarshaler) Unmarshal(d amqp.Delivery) (*message.Message, error) {
	r.headers = d.Headers
	return message.NewMessage("", d.Body), nil
}

func TestAMQPMarshaler_TurnsHeadersIntoStrings(t *testing.T) {
	t.Parallel()

	var base recordingMarshaler
	headers := amqp.Table{"_watermill_message_uuid": nil, "x-delivery-count": int64(1), "tenant": []byte("acme"), "name": "paid"}

	m, err := semelmill.NewAMQPMarshaler(&base).Unmarshal(amqp.Delivery{Headers: headers, Body: []byte("body")})

	require.NoError(t, err)
	require.Equal(t, "body", string(m.Payload))
	require.Equal(t, amqp.Table{"x-delivery-count": "1", "tenant": "acme", "name": "paid"}, base.headers)
}

// The subscriber reads the zero delivery from a closed channel. An empty message from the broker is not that.
func TestAMQPMarshaler_RefusesTheZeroDelivery(t *testing.T) {
	t.Parallel()

	marshaler := semelmill.NewAMQPMarshaler(&recordingMarshaler{})

	_, err := marshaler.Unmarshal(amqp.Delivery{})
	require.ErrorContains(t, err, "the subscription has ended")
	_, err = marshaler.Unmarshal(amqp.Delivery{Acknowledger: &amqp.Channel{}})
	require.NoError(t, err)
}

func TestNewAMQPMarshaler_Nil(t *testing.T) {
	t.Parallel()

	require.Panics(t, func() { semelmill.NewAMQPMarshaler(nil) })
}
