package main

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"hash/crc32"
	"os"

	amqp "github.com/rabbitmq/amqp091-go"
	"golang.org/x/sync/errgroup"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/transports/rabbitmq"
)

const (
	amqpVariable = "SEMEL_TEST_AMQP_URL"
	// defaultPrefetch repeats the default of the RabbitMQ source.
	defaultPrefetch = 200
)

// openAMQP is an [openBroker].
func openAMQP(_ context.Context, msgs []*handler.Message, size int) (broker, func(), error) {
	q, err := newQueue(msgs)
	if err != nil {
		return nil, nil, err
	}
	q.prefetch = max(defaultPrefetch, 2*workers*size)
	return q, q.drop, nil
}

// queue is a durable queue that belongs to one benchmark.
type queue struct {
	name, url string
	msgs      []*handler.Message
	conn      *amqp.Connection
	channel   *amqp.Channel // publishes with confirms

	prefetch int
}

func newQueue(msgs []*handler.Message) (*queue, error) {
	q := &queue{name: "semel-bench-" + rand.Text(), url: os.Getenv(amqpVariable), msgs: msgs}
	if q.url == "" {
		return nil, fmt.Errorf("%s is not set: use make bench, or set it to the URL of a RabbitMQ broker", amqpVariable)
	}
	var err error
	q.conn, err = amqp.Dial(q.url)
	if err != nil {
		return nil, fmt.Errorf("connect to the broker in %s: %w", amqpVariable, err)
	}
	q.channel, err = q.conn.Channel()
	if err == nil {
		err = q.channel.Confirm(false)
	}
	if err == nil {
		_, err = q.channel.QueueDeclare(q.name, true, false, false, false, nil)
	}
	if err != nil {
		_ = q.conn.Close()
		return nil, fmt.Errorf("declare queue %s: %w", q.name, err)
	}
	return q, nil
}

func (q *queue) drop() {
	_, _ = q.channel.QueueDelete(q.name, false, false, false)
	_ = q.conn.Close()
}

// fill publishes all messages as persistent and waits for the confirmations.
func (q *queue) fill(ctx context.Context) error {
	return q.publish(ctx, len(q.msgs), func(i int) amqp.Publishing {
		msg := q.msgs[i]
		return amqp.Publishing{
			MessageId: msg.ID, Type: msg.Type, Body: msg.Payload, DeliveryMode: amqp.Persistent,
			Headers: amqp.Table{"message-key": string(msg.Key)},
		}
	})
}

// confirmWindow is the maximum number of unconfirmed messages.
const confirmWindow = 1000

// publish publishes n messages and waits until the broker has confirmed them.
func (q *queue) publish(ctx context.Context, n int, message func(i int) amqp.Publishing) error {
	var out [confirmWindow]*amqp.DeferredConfirmation
	for i := range n + confirmWindow {
		slot := &out[i%confirmWindow]
		err := confirmed(ctx, *slot)
		*slot = nil
		if err == nil && i < n {
			*slot, err = q.channel.PublishWithDeferredConfirmWithContext(ctx, "", q.name, true, false, message(i))
		}
		if err != nil {
			return fmt.Errorf("publish to queue %s: %w", q.name, err)
		}
	}
	return nil
}

func confirmed(ctx context.Context, c *amqp.DeferredConfirmation) error {
	if c == nil {
		return nil
	}
	ack, err := c.WaitContext(ctx)
	if err == nil && !ack {
		err = errors.New("the broker refused a message")
	}
	return err
}

func (q *queue) source() handler.Source {
	return rabbitmq.NewSource(rabbitmq.SourceConfig{URL: q.url, Queue: q.name, Prefetch: q.prefetch, Logger: silent()})
}

// consume has the prefetch of the source.
func (q *queue) consume(ctx context.Context, n, size int, handle batchFunc) error {
	conn, err := amqp.Dial(q.url)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close() }()
	channel, err := conn.Channel()
	if err != nil {
		return err
	}
	if err := channel.Qos(q.prefetch, 0, false); err != nil {
		return err
	}
	var group errgroup.Group
	deliveries, err := channel.ConsumeWithContext(ctx, q.name, "", false, false, false, false, nil)
	if err != nil {
		return err
	}
	var lanes [workers]chan amqp.Delivery
	for i := range lanes {
		lanes[i] = make(chan amqp.Delivery, q.prefetch) // so a send never waits
		group.Go(func() error {
			err := handleLane(ctx, lanes[i], size, handle)
			if err != nil {
				_ = conn.Close() // ends the deliveries
			}
			return err
		})
	}
	for d := range deliveries {
		lanes[crc32.ChecksumIEEE(keyOfDelivery(&d))%workers] <- d
		n--
		if n == 0 {
			break
		}
	}
	for _, lane := range lanes {
		close(lane)
	}
	return errors.Join(group.Wait(), channel.Close()) // Close returns after the broker has read the last acknowledgement
}

func handleLane(ctx context.Context, lane <-chan amqp.Delivery, size int, handle batchFunc) error {
	var msgs []*handler.Message
	var tags []uint64
	for d := range lane {
		msgs, tags = append(msgs, &handler.Message{ID: d.MessageId, Key: keyOfDelivery(&d), Payload: d.Body}), append(tags, d.DeliveryTag)
		if len(msgs) < size && len(lane) > 0 {
			continue
		}
		if err := handle(ctx, msgs); err != nil {
			return err
		}
		for _, tag := range tags {
			if err := d.Acknowledger.Ack(tag, false); err != nil {
				return err
			}
		}
		msgs, tags = msgs[:0], tags[:0]
	}
	return nil
}

func keyOfDelivery(d *amqp.Delivery) []byte {
	key, _ := d.Headers["message-key"].(string)
	return []byte(key)
}
