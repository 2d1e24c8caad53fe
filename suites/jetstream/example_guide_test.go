package jetstream_test

import (
	"context"

	"github.com/nats-io/nats.go"
	natsjs "github.com/nats-io/nats.go/jetstream"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/transports/jetstream"
)

// StreamConsumer passes the messages of the stream orders to h.
func StreamConsumer(url string, h handler.Func, options ...nats.Option) semel.Consumer {
	source := jetstream.NewSource(jetstream.SourceConfig{URL: url, Stream: "orders", Consumer: "shipping"}, options...)
	return semel.Consumer{Name: "shipping", Source: source, Handler: h}
}

// CreateConsumer creates the durable consumer shipping. JetStream's defaults are right.
func CreateConsumer(ctx context.Context, js natsjs.JetStream) error {
	_, err := js.CreateOrUpdateConsumer(ctx, "orders", natsjs.ConsumerConfig{Durable: "shipping"})
	return err
}

// StreamRelay publishes the outbox to the subject orders.events.
func StreamRelay(url string, options ...nats.Option) semel.Relay {
	return semel.Relay{Publisher: jetstream.NewPublisher(jetstream.PublisherConfig{URL: url, Subject: "orders.events"}, options...)}
}
