package main

import (
	"context"
	"fmt"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/semel-go/semel/bench/handwritten"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/transports/rabbitmq"
)

// relayAMQP compares relays that publish to RabbitMQ with handwritten relays.
func (b *bench) relayAMQP(ctx context.Context) (result, error) {
	q, err := newQueue(nil)
	if err != nil {
		return result{}, err
	}
	defer q.drop()
	return b.againstHandwrittenRelays(ctx, q, b.messages)
}

// relayAMQPHot compares relays with and without a hot aggregate. Each event of
// that aggregate waits for the previous confirmation, so the hot side gets
// fewer events.
func (b *bench) relayAMQPHot(ctx context.Context) (result, error) {
	q, err := newQueue(nil)
	if err != nil {
		return result{}, err
	}
	defer q.drop()
	return b.hotAgainstSpread(ctx, q, max(b.messages/10, workers), b.messages)
}

// publishers returns n publishers with one connection each. Together they have
// the confirm window of the handwritten relays.
func (q *queue) publishers(n int) (publishers []handler.Publisher, done func(), err error) {
	var ours []*rabbitmq.Publisher
	for range n {
		p := rabbitmq.NewPublisher(rabbitmq.PublisherConfig{
			URL: q.url, RoutingKey: func(*handler.Message) string { return q.name }, Window: confirmWindow / n, Logger: silent(),
		})
		ours, publishers = append(ours, p), append(publishers, p)
	}
	return publishers, func() {
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		defer cancel()
		for _, p := range ours {
			_ = p.Close(ctx)
		}
	}, nil
}

func (q *queue) plainClient() (publish handwritten.PublishFunc, done func(), err error) {
	conn, err := amqp.Dial(q.url)
	if err != nil {
		return nil, nil, fmt.Errorf("connect to the broker in %s: %w", amqpVariable, err)
	}
	done = func() { _ = conn.Close() }
	publish, err = handwritten.ToRabbitMQ(conn, q.name, brokerBatch)
	if err != nil {
		done()
		return nil, nil, err
	}
	return publish, done, nil
}

// take empties the queue. A transient message is an error, because it spares the broker a write.
func (q *queue) take(ctx context.Context) ([]*handler.Message, error) {
	channel, err := q.conn.Channel()
	if err != nil {
		return nil, err
	}
	defer func() { _ = channel.Close() }()
	state, err := channel.QueueDeclarePassive(q.name, true, false, false, false, nil)
	if err != nil {
		return nil, err
	}
	deliveries, err := channel.ConsumeWithContext(ctx, q.name, "", true, false, false, false, nil)
	if err != nil {
		return nil, err
	}
	msgs := make([]*handler.Message, state.Messages)
	for i := range msgs {
		d, open := <-deliveries
		if !open {
			return nil, fmt.Errorf("the deliveries ended after %d of %d messages", i, len(msgs))
		}
		if d.DeliveryMode != amqp.Persistent {
			return nil, fmt.Errorf("message %q is not persistent", d.MessageId)
		}
		msgs[i] = &handler.Message{ID: d.MessageId, Type: d.Type, Key: keyOfDelivery(&d), Payload: d.Body}
	}
	return msgs, nil
}
