package main

import (
	"context"
	"errors"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/breaker/httpbreaker"
	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/provider"
)

// callTimeout bounds a call to the configuration API.
const callTimeout = 2 * time.Second

// runProvisioning is the consumer that configures each approved merchant
// through an external API. While that API is unavailable, the events wait in Kafka.
func runProvisioning(ctx context.Context, c childConfig) error {
	pool, err := c.Pool(ctx, consumerConnections)
	if err != nil {
		return err
	}
	defer pool.Close()
	api, err := newConfigurationAPI(pool, c)
	if err != nil {
		return err
	}
	config := inbox.Config{HandlerTimeout: 2 * callTimeout, Gates: []*breaker.Breaker{api.Breaker()}}
	return consume(ctx, pool, c, provisioning, config, configure(api))
}

func newConfigurationAPI(pool *pgxpool.Pool, c childConfig) (*provider.Provider, error) {
	return provider.New(pool, provider.Config{
		URL:       c.API,
		KeyHeader: "Idempotency-Key",
		Calls:     calls.Options{KeyTTL: 24 * time.Hour, Timeout: callTimeout},
		Ledger:    calls.Config{Schema: c.Schema, Logger: c.Logger()},
		Transport: httpbreaker.Config{
			// This API refuses credentials for all merchants or for none, so the first refusal opens the breaker.
			Breaker: breaker.Config{Refusals: 1},
			Logger:  c.Logger(),
		},
	})
}

// Validate runs before the call, so an invalid event never reaches the API.
func (e approved) Validate() error {
	if e.MerchantID == "" {
		return errors.New("the event has no merchant_id")
	}
	return nil
}

// configure returns the handler that requests a merchant's configuration.
//
// The call runs before the transaction, so no database connection waits for the API.
// If its response is lost, it is repeated under the same idempotency key.
func configure(api *provider.Provider) handler.Func {
	return provider.Call[approved, struct{}]{
		Request: func(e approved) provider.Request {
			return provider.Request{Path: "/configurations", Body: configuration{MerchantID: e.MerchantID}}
		},
		Then: recordProvisioned,
	}.At(api).Func()
}

// recordProvisioned records that a merchant is configured.
func recordProvisioned(ctx context.Context, tx pgx.Tx, e approved, _ struct{}, msg *handler.Message) error {
	_, err := tx.Exec(ctx, `INSERT INTO provisioned (merchant_id, message) VALUES ($1, $2)`, e.MerchantID, msg.ID)
	return err
}
