package semelmill

import (
	"errors"
	"fmt"

	"github.com/ThreeDotsLabs/watermill/message"
	amqp "github.com/rabbitmq/amqp091-go"
)

// AMQPMarshaler has the methods of watermill-amqp's Marshaler, so that this module need not import it.
type AMQPMarshaler interface {
	Marshal(m *message.Message) (amqp.Publishing, error)
	Unmarshal(d amqp.Delivery) (*message.Message, error)
}

// NewAMQPMarshaler returns a marshaler for a subscriber to RabbitMQ. It turns all headers of a delivery into
// strings, leaves out those without a value, and then calls base. It is safe for concurrent use if base is.
//
// Watermill's own marshaler refuses a header that is not a string, and a quorum queue adds the number
// x-delivery-count to each redelivery. After a restart, the subscriber would return such a message until the
// queue drops it.
//
// It panics if base is nil.
func NewAMQPMarshaler(base AMQPMarshaler) AMQPMarshaler {
	if base == nil {
		panic("semelmill: AMQP marshaler is nil")
	}
	return textHeaders{base}
}

type textHeaders struct{ AMQPMarshaler }

func (t textHeaders) Unmarshal(d amqp.Delivery) (*message.Message, error) {
	// After RabbitMQ has cancelled its consumer, the subscriber passes the zero delivery. It would become a dead letter.
	if d.Acknowledger == nil && d.Headers == nil && d.Body == nil {
		return nil, errors.New("read delivery: the subscription has ended")
	}
	texts := make(amqp.Table, len(d.Headers))
	for name, value := range d.Headers {
		switch value := value.(type) {
		case nil: // as the text "<nil>", a void UUID would make all such messages copies of the first
		case []byte:
			texts[name] = string(value)
		default:
			texts[name] = fmt.Sprint(value)
		}
	}
	d.Headers = texts
	return t.AMQPMarshaler.Unmarshal(d)
}
