package brokertest

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/rabbitmq"
)

// QueueAddress locates a RabbitMQ queue.
type QueueAddress struct{ URL, Name string }

// SharedQueue returns the address of a queue on the RabbitMQ that the environment names.
func SharedQueue(name string) QueueAddress {
	return QueueAddress{URL: os.Getenv(services.RabbitMQVariable), Name: name}
}

// Source returns a source that consumes the queue. It sets the URL and the queue of config.
func (a QueueAddress) Source(config rabbitmq.SourceConfig) *rabbitmq.Source {
	config.URL, config.Queue = a.URL, a.Name
	return rabbitmq.NewSource(config)
}

// NewPublisher returns a publisher to the queue, which the caller must close.
// It sets the URL and the routing key of config.
func (a QueueAddress) NewPublisher(config rabbitmq.PublisherConfig) *rabbitmq.Publisher {
	config.URL, config.RoutingKey = a.URL, func(*handler.Message) string { return a.Name }
	return rabbitmq.NewPublisher(config)
}

// QueueConfig configures a [Queue]. The zero value is a classic queue.
type QueueConfig struct {
	// SingleActive gives the queue one active consumer at a time.
	SingleActive bool

	// DeliveryLimit, if set, creates a quorum queue with this limit.
	// [Queue.Dropped] counts the messages that reach it.
	DeliveryLimit int

	// Arguments are further arguments of the queue.
	Arguments amqp.Table

	// Publisher configures the queue's own publisher.
	Publisher rabbitmq.PublisherConfig
}

// Queue is a durable queue with a publisher. Only the publisher is safe for concurrent use.
type Queue struct {
	QueueAddress
	*rabbitmq.Publisher

	// Conn and Channel are for inspecting the queue, and for raw messages.
	Conn    *amqp.Connection
	Channel *amqp.Channel

	config QueueConfig
}

// NewQueue creates a queue on the tests' RabbitMQ, and removes it when the test ends.
func NewQueue(tb testing.TB, config QueueConfig) *Queue {
	tb.Helper()
	q, err := QueueAddress{URL: services.RabbitMQ(tb), Name: uniqueName()}.Create(config)
	if err != nil {
		tb.Fatal(err)
	}
	removeAfter(tb, q)
	return q
}

// Create declares the queue. The caller must remove or disconnect it.
func (a QueueAddress) Create(config QueueConfig) (*Queue, error) {
	q := &Queue{QueueAddress: a, config: config}
	if err := q.Connect(); err != nil {
		return nil, err
	}
	if err := q.Declare(q.Channel); err != nil {
		_ = q.Conn.Close()
		return nil, fmt.Errorf("declare queue %s: %w", a.Name, err)
	}
	q.Publisher = a.NewPublisher(config.Publisher)
	return q, nil
}

// Connect opens Conn and Channel. Call it after a restart of the broker has closed them.
func (q *Queue) Connect() error {
	conn, err := amqp.Dial(q.URL)
	if err != nil {
		return fmt.Errorf("connect to RabbitMQ: %w", err)
	}
	channel, err := conn.Channel()
	if err != nil {
		_ = conn.Close()
		return fmt.Errorf("open a channel to RabbitMQ: %w", err)
	}
	q.Conn, q.Channel = conn, channel
	return nil
}

// Declare declares the queue on ch. It fits [rabbitmq.SourceConfig.Declare].
func (q *Queue) Declare(ch *amqp.Channel) error {
	arguments := amqp.Table{}
	maps.Copy(arguments, q.config.Arguments)
	if q.config.SingleActive {
		arguments["x-single-active-consumer"] = true
	}
	if q.config.DeliveryLimit > 0 {
		maps.Copy(arguments, amqp.Table{
			"x-queue-type": "quorum", "x-delivery-limit": q.config.DeliveryLimit,
			"x-dead-letter-exchange": "", "x-dead-letter-routing-key": q.droppedName(),
		})
		if _, err := ch.QueueDeclare(q.droppedName(), true, false, false, false, nil); err != nil {
			return err
		}
	}
	_, err := ch.QueueDeclare(q.Name, true, false, false, false, arguments)
	return err
}

// droppedName names the queue for messages that reach the delivery limit.
func (q *Queue) droppedName() string { return q.Name + "-dropped" }

// Waiting implements [Destination].
func (q *Queue) Waiting(context.Context) (int, error) { return q.length(q.Name) }

// Dropped returns the number of messages that reached the delivery limit.
func (q *Queue) Dropped() (int, error) { return q.length(q.droppedName()) }

func (q *Queue) length(name string) (int, error) {
	state, err := q.Channel.QueueDeclarePassive(name, true, false, false, false, nil)
	if err != nil {
		return 0, fmt.Errorf("read the length of queue %s: %w", name, err)
	}
	return state.Messages, nil
}

// Remove implements [Destination].
func (q *Queue) Remove(ctx context.Context) error {
	_, err := q.Channel.QueueDelete(q.Name, false, false, false)
	if err == nil && q.config.DeliveryLimit > 0 {
		_, err = q.Channel.QueueDelete(q.droppedName(), false, false, false)
	}
	if err != nil {
		err = fmt.Errorf("delete queue %s: %w", q.Name, err)
	}
	return errors.Join(err, q.Disconnect(ctx))
}

// Disconnect closes the connections, and leaves the queue on the broker.
func (q *Queue) Disconnect(ctx context.Context) error {
	_ = q.Conn.Close() // the broker may have been killed
	return q.Close(ctx)
}
