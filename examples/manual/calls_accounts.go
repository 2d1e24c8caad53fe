package manual

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/breaker/httpbreaker"
	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/provider"
)

type dueInvoice struct {
	ID      string `json:"id"`
	Account string `json:"account"`
	Cents   int64  `json:"cents"`
}

// Validate runs before the call, so an invalid invoice never reaches the provider.
func (i dueInvoice) Validate() error {
	if i.ID == "" || i.Account == "" || i.Cents <= 0 {
		return errors.New("an invoice needs an id, an account and positive cents")
	}
	return nil
}

// NewGateway describes a provider at which each account has its own circuit breaker.
func NewGateway(pool *pgxpool.Pool, url string) (*provider.Provider, error) {
	return provider.New(pool, provider.Config{
		URL:       url,
		KeyHeader: "Idempotency-Key",
		Calls:     calls.Options{KeyTTL: time.Hour},
		Transport: httpbreaker.Config{
			// Each name gets its own breaker. The name is stored, so it must hold no secret.
			Name:          func(r *http.Request) string { return r.URL.Host + "/" + r.Header.Get("Account-Id") },
			MaxConcurrent: 8, // the workers that one account can occupy
		},
	})
}

// Charges returns a consumer that charges each invoice once, through the invoice's account.
func Charges(pool *pgxpool.Pool, source handler.Source, gateway *provider.Provider) semel.Consumer {
	pay := provider.Call[dueInvoice, charge]{
		If: func(ctx context.Context, i dueInvoice) (unpaid bool, err error) {
			err = pool.QueryRow(ctx, `SELECT NOT EXISTS (SELECT FROM receipts WHERE invoice_id = $1)`, i.ID).Scan(&unpaid)
			return unpaid, err
		},
		Request: func(i dueInvoice) provider.Request {
			return provider.Request{Path: "/charges", Header: http.Header{"Account-Id": {i.Account}}, Body: i}
		},
		Then: saveReceipt,
	}
	return semel.Consumer{
		Name:    "charges",
		Source:  source,
		Handler: handler.Mux(map[string]handler.Func{"invoice.due": pay.At(gateway).Func()}, nil),
		Config:  inbox.Config{Workers: 200}, // a call holds no connection, so a pool of 10 is enough
	}
}

// saveReceipt records each charge with its status, because a provider can also decline with a 200.
func saveReceipt(ctx context.Context, tx pgx.Tx, i dueInvoice, c charge, _ *handler.Message) error {
	_, err := tx.Exec(ctx, `INSERT INTO receipts (invoice_id, charge_id, status) VALUES ($1, $2, $3)`, i.ID, c.ID, c.Status)
	return err
}

// SkipClosed ends the messages of closed accounts. Wrap it around the handler that makes the call.
func SkipClosed(next handler.Func) handler.Func {
	return handler.JSON(func(ctx context.Context, tx pgx.Tx, body struct{ Account string }, msg *handler.Message) error {
		var closed bool
		err := tx.QueryRow(ctx, `SELECT EXISTS (SELECT FROM accounts WHERE id = $1 AND closed)`, body.Account).Scan(&closed)
		if err != nil {
			return err
		}
		if closed {
			return handler.Skip(ctx, tx, msg)
		}
		return next(ctx, tx, msg)
	})
}
