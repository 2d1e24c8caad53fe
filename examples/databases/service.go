package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"github.com/jackc/pgx/v5"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/transports/kafka"
	"github.com/semel-go/semel/transports/rabbitmq"
)

// bucketOf must never change. An unreadable key gives bucket 0, whose handler rejects the message.
func bucketOf(msg *handler.Message) int {
	account, _ := strconv.ParseUint(string(msg.Key), 10, 64)
	return int(account % 64)
}

// balances returns the consumer for the service of one database, which owns the buckets first to last.
func balances(first, last int, topic string, brokers []string) semel.Consumer {
	source := kafka.NewSource(kafka.SourceConfig{
		Group:   topic + ".balances",
		Topics:  []string{topic},
		Buckets: &kafka.Buckets{First: first, Last: last, Count: 64, Of: bucketOf},
	}, kgo.SeedBrokers(brokers...))
	return semel.Consumer{Name: "balances", Source: source, Handler: deposit}
}

// deposit is the handler in every database.
func deposit(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
	account, err := strconv.ParseUint(string(msg.Key), 10, 63)
	if err != nil {
		return handler.Permanent(errors.New("the key is no account"))
	}
	_, err = tx.Exec(ctx, `INSERT INTO deposits (account) VALUES ($1)`, account)
	return err
}

// router holds service.Inbox("balances") of each database. They own equal ranges, in order.
type router []*inbox.Inbox

// Store is the Accept of a webhook handler.
func (r router) Store(ctx context.Context, msg *handler.Message) (handler.Outcome, error) {
	return r[bucketOf(msg)*len(r)/64].Store(ctx, msg)
}

// NewBucketPublisher returns a publisher for RabbitMQ. Each database binds its queue to the
// routing keys of its buckets.
func NewBucketPublisher(url string) *rabbitmq.Publisher {
	return rabbitmq.NewPublisher(rabbitmq.PublisherConfig{
		URL:        url,
		Exchange:   "deposits",
		RoutingKey: func(msg *handler.Message) string { return fmt.Sprint(bucketOf(msg)) },
	})
}
