package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/ThreeDotsLabs/watermill"
	"github.com/ThreeDotsLabs/watermill-sql/v4/pkg/sql"
	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/ThreeDotsLabs/watermill/message/router/middleware"

	"github.com/semel-go/semel/internal/testkit/goal"
)

const (
	// Watermill consumes a topic serially, so it needs several topics to work in parallel.
	watermillTopics       = 16
	watermillBatch        = 100
	watermillPollInterval = 10 * time.Millisecond
)

// watermillSide updates in the subscriber's transaction, as [sql.TxFromContext] advises.
// The subscriber waits for all older write transactions on the server, so measure it on
// an idle server.
func watermillSide() side {
	return side{
		name:    "peers.watermill",
		modules: []string{"github.com/ThreeDotsLabs/watermill", "github.com/ThreeDotsLabs/watermill-sql/v4"},
		settings: fmt.Sprintf("pgx, %d topics, SubscribeBatchSize %d, PollInterval %s, TxFromContext, Deduplicator (ids in memory only)",
			watermillTopics, watermillBatch, watermillPollInterval),
		timed:   "store the messages; fetch a batch, update for each, advance the offset, commit",
		poll:    100,
		backlog: 8000, // several batches per topic
		match:   semelStored(maxBatch, maxBatch).name,
		goal:    goal.AtLeast(0.55).Published(4_600.0 / 9_300),
		start:   startWatermill,
	}
}

func startWatermill(_ context.Context, db *database) (deliverFunc, error) {
	conns := sql.BeginnerFromPgx(db.pool)
	tables := sql.DefaultPostgreSQLSchema{SubscribeBatchSize: watermillBatch}
	publisher, err := sql.NewPublisher(conns, sql.PublisherConfig{SchemaAdapter: tables}, watermill.NopLogger{})
	if err != nil {
		return nil, err
	}
	subscriber, err := sql.NewSubscriber(conns, sql.SubscriberConfig{
		SchemaAdapter:  tables,
		OffsetsAdapter: sql.DefaultPostgreSQLOffsetsAdapter{},
		PollInterval:   watermillPollInterval,
	}, watermill.NopLogger{}) // any other logger allocates for each message
	if err != nil {
		return nil, err
	}
	for i := range watermillTopics {
		if err := subscriber.SubscribeInitialize(topicOf(i)); err != nil {
			return nil, err
		}
	}
	db.work = func(ctx context.Context) error { return startRouter(ctx, db, subscriber) }
	return func(_ context.Context, payments []payment) error {
		msgs := make([]*message.Message, len(payments))
		for i, p := range payments {
			msgs[i] = message.NewMessage(p.ID, []byte(p.Payload))
			msgs[i].Metadata.Set("account", strconv.Itoa(p.Account))
		}
		return publisher.Publish(topicOf(payments[0].Account%partitions), msgs...)
	}, nil
}

func startRouter(ctx context.Context, db *database, subscriber message.Subscriber) error {
	router, err := message.NewRouter(message.RouterConfig{}, watermill.NopLogger{})
	if err != nil {
		return err
	}
	ids, err := middleware.NewMapExpiringKeyRepository(time.Minute)
	if err != nil {
		return err
	}
	deduplicator := &middleware.Deduplicator{
		KeyFactory: func(msg *message.Message) (string, error) { return msg.UUID, nil },
		Repository: ids,
		Timeout:    time.Minute,
	}
	router.AddMiddleware(deduplicator.Middleware)
	for i := range watermillTopics {
		router.AddConsumerHandler(topicOf(i), topicOf(i), subscriber, func(msg *message.Message) error {
			defer db.handled.Add(1)
			tx, ok := sql.TxFromContext(msg.Context())
			if !ok {
				return errors.New("message has no transaction")
			}
			_, err := tx.ExecContext(msg.Context(), updateAccount, msg.Metadata.Get("account"))
			return err
		})
	}
	done := make(chan error)
	go func() { done <- router.Run(ctx) }()
	select {
	case err := <-done:
		return errors.Join(err, subscriber.Close())
	case <-router.Running():
		db.stop = func(context.Context) error { return errors.Join(subscriber.Close(), router.Close(), <-done) }
		return nil
	}
}

func topicOf(partition int) string { return "payments_" + strconv.Itoa(partition%watermillTopics) }
