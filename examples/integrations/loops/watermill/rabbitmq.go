package watermill

import (
	"fmt"

	wmamqp "github.com/ThreeDotsLabs/watermill-amqp/v3/pkg/amqp"
	"github.com/ThreeDotsLabs/watermill/message"
	amqp "github.com/rabbitmq/amqp091-go"
)

// Marshaler is for Config.Marshaler of a subscriber to RabbitMQ. The default one refuses a
// header that is not a string, and a quorum queue adds the number x-delivery-count to each
// redelivery. After a restart, the subscriber would return such a message until the queue drops it.
type Marshaler struct{ wmamqp.DefaultMarshaler }

// Unmarshal turns all headers into strings.
func (m Marshaler) Unmarshal(d amqp.Delivery) (*message.Message, error) {
	for name, value := range d.Headers {
		switch value := value.(type) {
		case nil:
			delete(d.Headers, name)
		case []byte:
			d.Headers[name] = string(value)
		default:
			d.Headers[name] = fmt.Sprint(value)
		}
	}
	return m.DefaultMarshaler.Unmarshal(d)
}
