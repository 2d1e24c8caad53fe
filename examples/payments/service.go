package main

import (
	"context"
	"log/slog"
	"net/http"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/idempotency"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/outbox"
	"github.com/semel-go/semel/transports/kafka"
	"github.com/semel-go/semel/transports/webhook"
)

// Copy this file: it is a service that stores callbacks, responds immediately,
// handles them later and publishes events. It also takes orders and expires
// them. Any number of processes can share the work.

const (
	// payments is the consumer of the callbacks.
	payments = "payments"

	// endpoint is the first part of every message's id: the provider's name.
	endpoint = "stripe"

	// lease is the delay before other processes take over the messages of a
	// killed one. The default is a minute.
	lease = 4 * time.Second
)

// settings configures one process of the service.
type settings struct {
	Name, Schema, Topic, Secret string

	Brokers  []string
	MaxBody  int64
	Fallback handler.Func // Fallback handles the types without a route.
	Logger   *slog.Logger
}

// serve runs the service until ctx ends, and then shuts it down in order.
func serve(ctx context.Context, pool *pgxpool.Pool, server *http.Server, s settings) error {
	publisher, err := kafka.OpenPublisher(kgo.SeedBrokers(s.Brokers...))
	if err != nil {
		return err
	}

	config := inbox.Config{Schema: s.Schema, HandlerTimeout: lease / 2, Lease: lease}
	expiry, expiryConsumer := newExpiry(config)
	notifier := outbox.NewNotifier(pool, s.Schema)
	h := newHandler(s.Schema, outbox.NewWriter(s.Schema).AfterCommit(notifier.Wake), expiry, s.Fallback)
	service, err := semel.New(pool, semel.Config{
		Consumers: []semel.Consumer{
			{Name: payments, Handler: handler.Chain(h, handler.Log(s.Logger)), Config: config},
			expiryConsumer,
		},
		Relays: []semel.Relay{{
			Publisher: publisher.To(s.Topic),
			Config:    outbox.RelayConfig{Schema: s.Schema, Name: s.Name, AttemptTimeout: lease / 4, Lease: lease},
		}},
		Servers: []*http.Server{server}, ShutdownTimeout: 5 * time.Second, Logger: s.Logger,
	})
	if err != nil {
		return err
	}
	hook, err := webhook.NewHandler(service.Inbox(payments), webhook.Stripe(s.Secret),
		webhook.Config{Endpoint: endpoint, MaxBody: s.MaxBody, Logger: s.Logger})
	if err != nil {
		return err
	}
	keys, err := idempotency.New(pool, "shop", idempotency.Config{Scope: accountOf, Schema: s.Schema, Logger: s.Logger})
	if err != nil {
		return err
	}
	mux := http.NewServeMux()
	mux.Handle("POST /orders", keys.Handler(placeOrder(expiry)))
	mux.Handle("POST /webhooks/stripe", hook)
	mux.HandleFunc("GET /readyz", service.ServeReady)
	mux.HandleFunc("GET /livez", service.ServeLive)
	server.Handler = mux
	return service.Run(ctx, notifier.Run, keys.Run)
}
