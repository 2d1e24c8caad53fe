package watermill_test

import (
	"context"
	"database/sql"
	"errors"
	"os"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill"
	wmamqp "github.com/ThreeDotsLabs/watermill-amqp/v3/pkg/amqp"
	wmkafka "github.com/ThreeDotsLabs/watermill-kafka/v3/pkg/kafka"
	wmnats "github.com/ThreeDotsLabs/watermill-nats/v2/pkg/nats"
	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"
	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/handler/sqltx"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/inbox/semelmill"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/child"
	"github.com/semel-go/semel/internal/testkit/services"
)

const consumerRole child.Role[settings] = "consumer"

// These payloads change what the handler does after its write.
const (
	failing  = "failing"
	crashing = "crashing"
	gated    = "gated" // waits for a row in the table gate
)

func TestMain(m *testing.M) {
	consumerRole.Main(func(ctx context.Context, s settings) error {
		child.ExitWithParent()
		return s.consume(ctx)
	})
	os.Exit(services.Run(m))
}

// settings tells a child process which database and broker to use.
type settings struct {
	Database, Schema string
	Topic, Group     string

	// One of these is set.
	Kafka          []string
	RabbitMQ, NATS string

	// Deadline, unless it is zero, replaces the time for which the broker lets a consumer hold a message.
	Deadline time.Duration

	WithoutManualAck bool
}

// consume is the service of the guide, on a schema of the test.
func (s settings) consume(ctx context.Context) error {
	pool, err := pgxpool.New(ctx, s.Database)
	if err != nil {
		return err
	}
	defer pool.Close()
	db := stdlib.OpenDBFromPool(pool)
	subscriber, cfg, err := s.subscriber()
	if err != nil {
		return err
	}
	bridge := semelmill.New(cfg)
	router := message.NewDefaultRouter(nil)
	router.AddConsumerHandler("shipping", s.Topic, subscriber, ship(db)).AddMiddleware(bridge.Middleware)
	service, err := semel.New(pool, semel.Config{Consumers: []semel.Consumer{{
		Name:   "shipping",
		Config: inbox.Config{Schema: s.Schema, Retry: inbox.Retry{Attempts: 5, Delay: 100 * time.Millisecond}},
		Handler: sqltx.Func(func(ctx context.Context, tx *sql.Tx, msg *handler.Message) error {
			return bridge.Handle(sqltx.With(ctx, db, tx), msg)
		}),
	}}})
	if err != nil {
		return err
	}
	err = service.Run(ctx, router.Run, func(ctx context.Context) error { return bridge.Run(ctx, service.Inbox("shipping")) })
	return errors.Join(err, subscriber.Close(), db.Close())
}

func (s settings) subscriber() (message.Subscriber, semelmill.Config, error) {
	switch {
	case s.NATS != "":
		config, cfg := NATS(s.NATS)
		config.AckWaitTimeout = s.Deadline
		if s.WithoutManualAck {
			config.JetStream.SubscribeOptions = nil
		}
		subscriber, err := wmnats.NewSubscriber(config, nil)
		return subscriber, cfg, err
	case s.RabbitMQ != "":
		config, cfg := RabbitMQ(s.RabbitMQ)
		config.Queue.Arguments = s.queueArguments()
		subscriber, err := wmamqp.NewSubscriber(config, watermill.NopLogger{})
		return subscriber, cfg, err
	}
	config, cfg := Kafka(s.Kafka)
	config.ConsumerGroup = s.Group
	group := &config.OverwriteSaramaConfig.Consumer.Group
	group.Session.Timeout, group.Heartbeat.Interval = 6*time.Second, time.Second // a killed member leaves sooner
	if s.Deadline > 0 {
		group.Rebalance.Timeout = s.Deadline
	}
	subscriber, err := wmkafka.NewSubscriber(config, nil)
	return subscriber, cfg, err
}

// queueArguments describes a quorum queue, which drops a message after 20 returns.
func (s settings) queueArguments() amqp.Table {
	arguments := amqp.Table{"x-queue-type": "quorum"}
	if s.Deadline > 0 {
		arguments["x-consumer-timeout"] = s.Deadline.Milliseconds()
	}
	return arguments
}

// ship writes first, so that a failure or a kill must undo the row.
func ship(db *sql.DB) message.NoPublishHandlerFunc {
	return func(m *message.Message) error {
		ctx := m.Context()
		tx := sqltx.From(ctx, db)
		if _, err := tx.ExecContext(ctx, `INSERT INTO shipments VALUES ($1)`, m.UUID); err != nil {
			return err
		}
		switch string(m.Payload) {
		case failing:
			return errors.New("no stock")
		case crashing:
			child.Crash(child.ByExit)
		case gated:
			return testkit.Poll(ctx, "an open gate", func() (open bool) {
				// A sequence shows the test that the handler runs, although nothing is committed.
				err := tx.QueryRowContext(ctx, `SELECT nextval('looks') > 0 AND EXISTS (SELECT FROM gate)`).Scan(&open)
				return err != nil || open
			})
		}
		return nil
	}
}
