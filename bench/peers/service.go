package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	"github.com/ThreeDotsLabs/watermill"
	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/semel-go/semel"
	baseline "github.com/semel-go/semel/bench/handwritten"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit/goal"
)

const (
	// serviceBatch is the MaxBatch of the service that uses batches.
	serviceBatch = 10

	// publishedPerCall is the number of messages that a sender publishes before it waits for the broker.
	publishedPerCall = 100
)

// routerFigures has the ratios that docs/reference/performance.md publishes, by the name of their BENCH line.
var routerFigures = map[string]float64{
	"kafka.watermill": 0.74, "kafka.watermill_remote": 0.89, "kafka.watermill.batch": 2.1, "kafka.watermill.batch_remote": 2.8,
	"amqp.watermill": 1.07, "amqp.watermill_remote": 0.98, "amqp.watermill.batch": 2.0, "amqp.watermill.batch_remote": 1.8,
}

// serviceSides compares a [semel.Service] with Watermill's router on one broker. The router
// stands between the two services, so that its round is next to each of theirs.
func serviceSides(name string, open openFunc, routerSettings string, routerModules ...string) []side {
	common := side{
		timed:       "receive, claim the id, decode the payload, update, commit, acknowledge",
		poll:        publishedPerCall,
		storesFirst: true,
		open:        open,
	}
	single, batched, router := common, common, common

	single.name = name + ".semel"
	single.settings = "semel.Service, defaults"
	single.consume = runService(inbox.Config{})

	batched.name = fmt.Sprintf("%s.semel.batch%d", name, serviceBatch)
	batched.settings = fmt.Sprintf("semel.Service, MaxBatch %d, the same handler", serviceBatch)
	batched.consume = runService(inbox.Config{MaxBatch: serviceBatch})

	router.name = name + ".watermill"
	router.modules = append([]string{"github.com/ThreeDotsLabs/watermill"}, routerModules...)
	router.settings = routerSettings + "; the handwritten transaction on pgx; no payload comparison or dead letters"
	router.consume = runRouter
	router.match, router.goal = single.name, goal.AtLeast(1)
	router.batchMatch, router.batchGoal = batched.name, goal.AtLeast(1.5)

	return []side{single, router, batched}
}

func runService(config inbox.Config) consumeFunc {
	return func(ctx context.Context, db *database, from broker, work handler.Func) error {
		consumer := semel.Consumer{Name: "peers", Handler: work, Source: from.source(), Config: config}
		consumer.Config.Schema = db.schema
		service, err := semel.New(db.pool, semel.Config{Consumers: []semel.Consumer{consumer}, Migrate: true, Logger: errorLogger()})
		if err != nil {
			return err
		}
		return service.Run(ctx)
	}
}

// runRouter is a [consumeFunc]. The router acknowledges a message when its handler returns nil,
// which is after the commit. After an error, the subscriber delivers the message again.
func runRouter(ctx context.Context, db *database, from broker, work handler.Func) error {
	if _, err := db.pool.Exec(ctx, baseline.Table); err != nil {
		return fmt.Errorf("create the table of processed ids: %w", err)
	}
	router, err := message.NewRouter(message.RouterConfig{}, watermill.NopLogger{})
	if err != nil {
		return err
	}
	transaction := &baseline.Consumer{Pool: db.pool, Work: work}
	subscriber, err := from.subscribe(router, func(msg *message.Message) error {
		_, err := transaction.Handle(msg.Context(), &handler.Message{ID: msg.UUID, Payload: msg.Payload})
		if err != nil && ctx.Err() == nil {
			errorLogger().ErrorContext(ctx, "the router's handler failed", slog.Any("error", err))
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("create Watermill's subscriber: %w", err)
	}
	return errors.Join(router.Run(ctx), subscriber.Close())
}
