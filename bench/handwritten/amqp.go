package handwritten

import (
	"context"
	"fmt"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/semel-go/semel/handler"
)

// ToRabbitMQ returns the Publish function of one [Relay] to a queue, for batches of up to size
// messages. Like Semel's, the messages are persistent and mandatory.
func ToRabbitMQ(conn *amqp.Connection, queue string, size int) (PublishFunc, error) {
	channel, err := conn.Channel()
	if err != nil {
		return nil, fmt.Errorf("open a channel: %w", err)
	}
	if err := channel.Confirm(false); err != nil {
		return nil, fmt.Errorf("enable confirms: %w", err)
	}
	returns := channel.NotifyReturn(make(chan amqp.Return, size)) // a full buffer would block the confirms
	return (&amqpPublisher{channel: channel, queue: queue, returns: returns}).publish, nil
}

type amqpPublisher struct {
	channel *amqp.Channel
	queue   string
	returns <-chan amqp.Return
}

// publish sends the whole batch before it waits for the first confirmation.
func (p *amqpPublisher) publish(ctx context.Context, msgs []*handler.Message) (err error) {
	confirms := make([]*amqp.DeferredConfirmation, len(msgs))
	for i, msg := range msgs {
		confirms[i], err = p.channel.PublishWithDeferredConfirm("", p.queue, true, false, amqp.Publishing{
			MessageId: msg.ID, Type: msg.Type, Timestamp: msg.OccurredAt, Body: msg.Payload, DeliveryMode: amqp.Persistent,
			Headers: amqp.Table{handler.HeaderKey: string(msg.Key)},
		})
		if err != nil {
			return err
		}
	}
	for i, confirm := range confirms {
		acked, err := confirm.WaitContext(ctx)
		if err != nil {
			return err
		}
		if !acked {
			return fmt.Errorf("the broker did not confirm message %s", msgs[i].ID)
		}
	}
	if n := len(p.returns); n > 0 { // the broker confirms an unroutable message too, after it has returned it
		return fmt.Errorf("the broker returned %d messages as unroutable", n)
	}
	return nil
}
