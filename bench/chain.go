package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit/goal"
	"github.com/semel-go/semel/outbox"
	"github.com/semel-go/semel/transports/kafka"
	"github.com/semel-go/semel/transports/webhook"
)

// webhooksPerRound makes 100 samples by default, the fewest that have a p99.
const webhooksPerRound = 20

// chainLatency measures the time from sending a webhook to an idle service until a consumer has
// the event of its handler. A relay in a second process owns half of the shards.
func (b *bench) chainLatency(ctx context.Context) (result, error) {
	db, t, drop, err := newDatabaseAndTopic(ctx, workers)
	if err != nil {
		return result{}, err
	}
	defer drop()
	kill, err := replica{part: pollingRelay, schema: db.schema, topic: t.name}.startChild(ctx)
	if err != nil {
		return result{}, err
	}
	defer kill()

	c := &chain{preset: webhook.Stripe(webhookSecret), arrived: make(chan struct{}, 1)}
	err = runService(ctx, db.pool, c.config(db, t), func(ctx context.Context, service *semel.Service) error {
		if err := db.awaitTwoRelays(ctx); err != nil {
			return err
		}
		return c.measure(ctx, service.Inbox("webhooks"), b.rounds*webhooksPerRound)
	})
	if err != nil {
		return result{}, err
	}
	p99, err := c.times.p99()
	if err != nil {
		return result{}, err
	}
	middle, err := c.times.percentile(50)
	return result{value: middle, details: []string{
		fmt.Sprintf("p99 %.0f ms, %s", p99, b.summary.Judge("chain.latency_ms (p99)", goal.AtMost(250), p99)),
		fmt.Sprintf("the median of %d webhooks, with relays in two processes", b.rounds*webhooksPerRound),
	}}, err
}

// chain is the way from a webhook through the outbox and Kafka to a consumer.
type chain struct {
	preset  webhook.Preset
	arrived chan struct{} // capacity 1: one event is in flight
	times   stopwatch
}

func (c *chain) config(db *database, t *topic) semel.Config {
	events := outbox.NewWriter(db.schema)
	writeEvent := func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		return events.Write(ctx, tx, outbox.Event{AggregateType: aggregateType, AggregateID: msg.ID, Type: "paid", Payload: []byte(`{}`)})
	}
	receive := func(context.Context, pgx.Tx, *handler.Message) error {
		c.arrived <- struct{}{}
		return nil
	}
	return semel.Config{
		Consumers: []semel.Consumer{
			{Name: "webhooks", Handler: writeEvent, Config: inbox.Config{Schema: db.schema}},
			{Name: "events", Handler: receive, Source: t.source(), Config: inbox.Config{Schema: db.schema}},
		},
		Relays: []semel.Relay{{Publisher: kafka.NewPublisher(t.admin).To(t.name), Config: outbox.RelayConfig{Schema: db.schema}}},
	}
}

// measure times n webhooks. The pauses between them are random, so they meet the polls at any phase.
func (c *chain) measure(ctx context.Context, in *inbox.Inbox, n int) error {
	hook, err := webhook.NewHandler(in, c.preset, webhook.Config{Logger: silent()})
	if err != nil {
		return err
	}
	var e endpoint
	if err := e.start(c.preset, hook); err != nil {
		return err
	}
	defer e.close()
	pass := func(ctx context.Context, msg *handler.Message) error {
		if err := e.call(ctx, msg); err != nil {
			return err
		}
		select {
		case <-c.arrived:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	if _, err := handleAll(ctx, 1, newMessages(10), pass); err != nil { // the consumer joins, and both relays connect
		return fmt.Errorf("warm up: %w", err)
	}
	for range n {
		if err := pause(ctx, 250*time.Millisecond+rand.N(time.Second)); err != nil {
			return err
		}
		if err := c.times.timing(pass)(ctx, newMessage()); err != nil {
			return err
		}
	}
	return nil
}
