package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"strconv"

	"github.com/ThreeDotsLabs/watermill"
	wmamqp "github.com/ThreeDotsLabs/watermill-amqp/v3/pkg/amqp"
	"github.com/ThreeDotsLabs/watermill/message"
	amqp "github.com/rabbitmq/amqp091-go"

	baseline "github.com/semel-go/semel/bench/handwritten"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/rabbitmq"
)

const (
	// Watermill handles one message of a subscription at a time, so it gets a subscription for
	// each of Semel's workers.
	subscriptions = partitions

	// subscriptionPrefetch gives the subscriptions together at least the 200 unacknowledged
	// messages that Semel's source has by default. Watermill's own default is 1.
	subscriptionPrefetch = 13
)

func amqpSides() []side {
	settings := fmt.Sprintf("%d subscriptions to one durable queue, each with a prefetch of %d", subscriptions, subscriptionPrefetch)
	return serviceSides("amqp", openQueue, settings, "github.com/ThreeDotsLabs/watermill-amqp/v3")
}

// queue is a [broker]: a durable classic queue with persistent messages.
type queue struct {
	name, url string
	conn      *amqp.Connection
	channel   *amqp.Channel
	send      baseline.PublishFunc
}

func openQueue(context.Context) (broker, error) {
	if !services.IsGiven(services.RabbitMQVariable) {
		return nil, errors.New(services.RabbitMQVariable + " is not set: use make bench-peers")
	}
	q := &queue{name: "semel-peers-" + rand.Text(), url: os.Getenv(services.RabbitMQVariable)}
	if _, err := amqp.ParseURI(q.url); err != nil { // its text may contain the password
		return nil, errors.New("read " + services.RabbitMQVariable + ": invalid URL")
	}
	var err error
	q.conn, err = amqp.Dial(q.url)
	if err != nil {
		return nil, fmt.Errorf("connect to %s: %w", services.RabbitMQVariable, err)
	}
	if err := q.declare(); err != nil {
		return nil, errors.Join(fmt.Errorf("declare queue %s: %w", q.name, err), q.conn.Close())
	}
	return q, nil
}

func (q *queue) declare() (err error) {
	q.send, err = baseline.ToRabbitMQ(q.conn, q.name, partitions*publishedPerCall)
	if err != nil {
		return err
	}
	q.channel, err = q.conn.Channel()
	if err != nil {
		return err
	}
	_, err = q.channel.QueueDeclare(q.name, true, false, false, false, nil)
	return err
}

func (q *queue) publish(ctx context.Context, msgs []*handler.Message) error { return q.send(ctx, msgs) }

func (q *queue) source() handler.Source {
	return rabbitmq.NewSource(rabbitmq.SourceConfig{URL: q.url, Queue: q.name, Logger: errorLogger()})
}

func (q *queue) subscribe(router *message.Router, h message.NoPublishHandlerFunc) (message.Subscriber, error) {
	config := wmamqp.NewDurableQueueConfig(q.url)
	config.Marshaler = deliveryMarshaler{}
	config.Consume.Qos.PrefetchCount = subscriptionPrefetch
	subscriber, err := wmamqp.NewSubscriber(config, watermill.NopLogger{})
	if err != nil {
		return nil, err
	}
	for i := range subscriptions {
		router.AddConsumerHandler("payments_"+strconv.Itoa(i), q.name, subscriber, h)
	}
	return subscriber, nil
}

func (q *queue) remove(context.Context) error {
	_, err := q.channel.QueueDelete(q.name, false, false, false)
	if err != nil {
		err = fmt.Errorf("delete queue %s: %w", q.name, err)
	}
	return errors.Join(err, q.conn.Close())
}

// deliveryMarshaler takes the id from the property that Semel reads, so that all sides get the same messages.
type deliveryMarshaler struct{ wmamqp.DefaultMarshaler }

// Unmarshal implements [wmamqp.Marshaler].
func (m deliveryMarshaler) Unmarshal(delivery amqp.Delivery) (*message.Message, error) {
	msg, err := m.DefaultMarshaler.Unmarshal(delivery)
	if err != nil {
		return nil, err
	}
	msg.UUID = delivery.MessageId
	return msg, nil
}
