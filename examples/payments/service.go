package main

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"

	"github.com/semel-go/semel/examples/internal/example"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/outbox"
	"github.com/semel-go/semel/transports/kafka"
	"github.com/semel-go/semel/transports/webhook"
)

// Copy this file: it is a service that stores callbacks, responds immediately,
// handles them later and publishes events. Any number of processes can share
// the work.

const (
	// payments is the consumer of the callbacks.
	payments = "payments"

	// endpoint is the first part of every message's id: the provider's name.
	endpoint = "stripe"

	// workers is the handler concurrency of each process.
	workers = 4

	// lease is the delay before other processes take over the messages of a
	// killed one. The default is a minute.
	lease = 4 * time.Second
)

// serve is the service. It runs until ctx ends, and then drains.
func serve(ctx context.Context, c childConfig) error {
	pool, err := c.Pool(ctx, 3*workers)
	if err != nil {
		return err
	}
	defer pool.Close()
	client, err := kgo.NewClient(append(kafka.WithinAttempt(lease/4), kgo.SeedBrokers(c.Brokers...))...)
	if err != nil {
		return err
	}
	defer client.Close()

	notifier := outbox.NewNotifier(pool, c.Schema)
	h := newHandler(c.Schema, outbox.NewWriter(c.Schema).AfterCommit(notifier.Wake), c.fallback())
	in, err := inbox.New(pool, payments, handler.Chain(h, handler.Log(c.Logger())), inbox.Config{
		Schema: c.Schema, Workers: workers,
		HandlerTimeout: lease / 2, Lease: lease, DrainTimeout: 2 * time.Second, Logger: c.Logger(),
	})
	if err != nil {
		return err
	}
	hook, err := webhook.NewHandler(in, webhook.Stripe(c.Secret), webhook.Config{Endpoint: endpoint, MaxBody: maxBody, Logger: c.Logger()})
	if err != nil {
		return err
	}
	relay, err := outbox.NewRelay(pool, kafka.NewPublisher(client).To(c.Topic), outbox.RelayConfig{
		Schema: c.Schema, Name: c.Name, AttemptTimeout: lease / 4, Lease: lease, Logger: c.Logger(),
	})
	if err != nil {
		return err
	}

	mux := http.NewServeMux()
	mux.Handle("POST /webhooks/stripe", hook)
	server, err := example.Listen(ctx, mux)
	if err != nil {
		return err
	}
	fmt.Println(server.URL + "/webhooks/stripe")

	g, ctx := errgroup.WithContext(ctx)
	g.Go(func() error { return in.Work(ctx) })
	g.Go(func() error { return relay.Run(ctx) })
	g.Go(func() error { return notifier.Run(ctx) })
	g.Go(func() error { return server.Run(ctx) })
	return g.Wait()
}

// fallback returns the handler for types without a route.
func (c childConfig) fallback() handler.Func {
	if c.AnyType {
		return recordOnly
	}
	return refuseType
}
