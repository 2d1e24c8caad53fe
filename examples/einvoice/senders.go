package main

import (
	"context"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/inbox"
)

// runSender sends documents to all providers.
func runSender(ctx context.Context, c childConfig) error {
	pool, err := c.Pool(ctx, 12)
	if err != nil {
		return err
	}
	defer pool.Close()
	senders, err := newSenders(pool, c)
	if err != nil {
		return err
	}
	return senders.Run(ctx)
}

// newSenders returns a service with one consumer for each provider. The adapter
// stores messages in their inboxes, and the sender processes run the service.
func newSenders(pool *pgxpool.Pool, c childConfig) (*semel.Service, error) {
	cfg := semel.Config{Logger: c.Logger()}
	for _, account := range c.Accounts {
		api, err := newAPI(pool, account, c.Schema, c.Logger())
		if err != nil {
			return nil, err
		}
		cfg.Consumers = append(cfg.Consumers, semel.Consumer{
			Name:    senderPrefix + api.Name,
			Handler: sendDocument(api),
			Config: inbox.Config{
				Schema:          c.Schema,
				Workers:         4,
				Gates:           []*breaker.Breaker{api.provider.Breaker()},
				Ordering:        inbox.Strict,
				HandlerTimeout:  3 * callTimeout, // covers a query and a call
				Lease:           6 * callTimeout, // delay before a killed process's messages are taken over
				DrainTimeout:    5 * time.Second,
				DeadLetterOwner: "billing",
				Observer:        gateRecorder{pool, c.Name, api.Name},
			},
		})
	}
	return semel.New(pool, cfg)
}

// gateRecorder records when a sender pauses and resumes, for the report.
type gateRecorder struct {
	pool             *pgxpool.Pool
	sender, provider string
}

// Observe implements [inbox.Observer].
func (r gateRecorder) Observe(ctx context.Context, e inbox.Event) {
	if e.Kind == inbox.Paused || e.Kind == inbox.Resumed {
		_, _ = r.pool.Exec(ctx, `INSERT INTO gates (sender, provider, paused) VALUES ($1, $2, $3)`, r.sender, r.provider, e.Kind == inbox.Paused)
	}
}

// providerOf selects an order's provider by the customer's country.
func providerOf(o order, accounts []account) account {
	if strings.HasPrefix(o.TaxNumber, "FR") {
		return accounts[len(accounts)-1]
	}
	return accounts[0]
}
