package main

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/examples/internal/example"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/outbox"
	"github.com/semel-go/semel/transports/kafka"
)

// Consumer names. Claims are stored under them, so they must never change.
const (
	adapterName = "einvoice-adapter"
	cashierName = "payment"
	erpName     = "erp"
	// Each provider has a sender of its own, so that an outage blocks only that provider.
	senderPrefix = "einvoice-sender-"
)

func topicConsumers() []string { return []string{adapterName, cashierName, erpName} }

// Roles of the child processes, passed as the first argument.
const (
	relayRole    = "__relay"
	servicesRole = "__services"
	senderRole   = "__sender"
	providerRole = "__provider"
)

// childConfig configures a child process.
type childConfig struct {
	example.Services
	Accounts []account
}

// runRelay publishes the outbox.
func runRelay(ctx context.Context, c childConfig) error {
	pool, err := c.Pool(ctx, 5)
	if err != nil {
		return err
	}
	defer pool.Close()
	publisher, err := kafka.OpenPublisher(kgo.SeedBrokers(c.Brokers...))
	if err != nil {
		return err
	}
	defer func() { _ = publisher.Close() }()
	relay, err := outbox.NewRelay(pool, publisher.To(c.Topic), outbox.RelayConfig{
		Schema: c.Schema, Name: c.Name, Poll: 200 * time.Millisecond, Logger: c.Logger(),
	})
	if err != nil {
		return err
	}
	return relay.Run(ctx)
}

// runServices runs the consumers of the topic, each with its own claims.
func runServices(ctx context.Context, c childConfig) error {
	pool, err := c.Pool(ctx, 10)
	if err != nil {
		return err
	}
	defer pool.Close()
	a, err := newAdapter(pool, c)
	if err != nil {
		return err
	}
	events := outbox.NewWriter(c.Schema)
	cfg := semel.Config{Logger: c.Logger()}
	for name, routes := range map[string]map[string]handler.Func{
		adapterName: {orderConfirmed: a.request(order.invoice), orderCancelled: a.request(order.creditNote), paymentFailed: handler.Skip},
		cashierName: {orderConfirmed: handler.JSON(cashier{events}.charge), orderCancelled: handler.Skip, paymentFailed: handler.Skip},
		erpName:     {paymentFailed: handler.JSON(erp{events}.cancel), orderConfirmed: handler.Skip, orderCancelled: handler.Skip},
	} {
		cfg.Consumers = append(cfg.Consumers, semel.Consumer{
			Name:    name,
			Handler: handler.Mux(routes, nil),
			Source: kafka.NewSource(
				kafka.SourceConfig{Group: c.Group(name), Topics: []string{c.Topic}, DrainTimeout: 4 * time.Second, Logger: c.Logger()},
				kgo.SeedBrokers(c.Brokers...), kgo.FetchMaxWait(250*time.Millisecond)),
			Config: inbox.Config{Schema: c.Schema, Workers: 2, DrainTimeout: 5 * time.Second, DeadLetterOwner: "erp-team"},
		})
	}
	service, err := semel.New(pool, cfg)
	if err != nil {
		return err
	}
	return service.Run(ctx)
}

// newAdapter returns an adapter that stores messages for the sender processes.
func newAdapter(pool *pgxpool.Pool, c childConfig) (adapter, error) {
	senders, err := newSenders(pool, c)
	if err != nil {
		return adapter{}, err
	}
	return adapter{senderOf: func(o order) *inbox.Inbox { return senders.Inbox(senderPrefix + providerOf(o, c.Accounts).Name) }}, nil
}
