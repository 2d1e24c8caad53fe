package main

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/semel-go/semel/examples/internal/broker"
	"github.com/semel-go/semel/examples/internal/example"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/outbox"
	"github.com/semel-go/semel/transports/kafka"
)

// Consumer names, also used in the names of their Kafka groups.
const (
	provisioning = "provisioning"
	searchIndex  = "search-index"
)

// Roles of the child processes, passed as the only argument.
const (
	relayRole        = "__relay"
	provisioningRole = "__provisioning"
	searchIndexRole  = "__search-index"
)

// childConfig configures a child process.
type childConfig struct {
	example.Services
	Proxy string // address of the broker proxy
	API   string // URL of the configuration API
}

// These are shorter than the defaults to keep the example quick. The events of
// a killed relay wait until its lease expires.
const (
	attemptTimeout = time.Second
	lease          = 3 * time.Second
)

// runRelay publishes the outbox. Any number of relays can share it.
func runRelay(ctx context.Context, c childConfig) error {
	pool, err := c.Pool(ctx, 5)
	if err != nil {
		return err
	}
	defer pool.Close()
	publisher, err := kafka.OpenPublisher(kgo.SeedBrokers(c.Brokers...), kgo.Dialer(broker.Through(c.Proxy, c.Name)))
	if err != nil {
		return err
	}
	defer func() { _ = publisher.Close() }()
	relay, err := outbox.NewRelay(pool, publisher.To(c.Topic), outbox.RelayConfig{
		Schema:         c.Schema,
		Name:           c.Name,
		AttemptTimeout: attemptTimeout,
		Lease:          lease,
		Logger:         c.Logger(),
	})
	if err != nil {
		return err
	}
	return relay.Run(ctx)
}

// consumerConnections is the size of a consumer's pool: four for its workers, and two more.
const consumerConnections = 6

// consume runs a consumer of the topic.
func consume(ctx context.Context, pool *pgxpool.Pool, c childConfig, consumer string, config inbox.Config, h handler.Func) error {
	config.Schema, config.DrainTimeout, config.Logger = c.Schema, 5*time.Second, c.Logger()
	config.Ordering = inbox.Strict // a merchant's later events wait for a failed one
	in, err := inbox.New(pool, consumer, handler.Mux(map[string]handler.Func{approvedEvent: h}, nil), config)
	if err != nil {
		return err
	}
	return in.Run(ctx, kafka.NewSource(
		kafka.SourceConfig{Group: c.Group(consumer), Topics: []string{c.Topic}, DrainTimeout: 4 * time.Second, Logger: c.Logger()},
		kgo.SeedBrokers(c.Brokers...), kgo.Dialer(broker.Through(c.Proxy, c.Name)), kgo.FetchMaxWait(250*time.Millisecond)))
}
