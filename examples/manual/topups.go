package manual

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/jobs"
	"github.com/semel-go/semel/provider"
)

// topUp is the payload of a job, and the body of its request.
type topUp struct {
	Reference string `json:"reference"` // the id of your row, such as a UUID
	Cents     int64  `json:"cents"`
}

// debit is the body of both the response and the webhook.
type debit struct {
	ID        string `json:"id"`
	Reference string `json:"reference"`
	Status    string `json:"status"`
}

// Validate refuses a status that settle does not know.
func (d debit) Validate() error {
	if d.ID == "" || d.Reference == "" || !slices.Contains([]string{"pending", "succeeded", "failed"}, d.Status) {
		return errors.New("the debit lacks its id or reference, or has an unknown status")
	}
	return nil
}

var (
	topUpJobs = jobs.NewQueue("top-ups", inbox.Config{})
	debitBank = jobs.Define(topUpJobs, "debit", jobs.Spec[topUp]{ID: func(t topUp) string { return t.Reference }})
)

// startTopUp commits the row before any request is sent, so even the earliest webhook finds it.
func startTopUp(ctx context.Context, tx pgx.Tx, wallet string, t topUp) error {
	_, err := tx.Exec(ctx, `INSERT INTO top_ups (id, wallet, cents, status) VALUES ($1, $2, $3, 'new')`, t.Reference, wallet, t.Cents)
	if err == nil {
		_, err = debitBank.Add(ctx, tx, t)
	}
	return err
}

// TopUps returns the consumer that makes the calls, and the consumer of the provider's webhooks.
func TopUps(pool *pgxpool.Pool, psp *provider.Provider) (requests, webhooks semel.Consumer) {
	call := provider.Call[topUp, debit]{
		If: func(ctx context.Context, t topUp) (isNew bool, err error) {
			err = pool.QueryRow(ctx, `SELECT status = 'new' FROM top_ups WHERE id = $1`, t.Reference).Scan(&isNew)
			return isNew, err
		},
		Request: func(t topUp) provider.Request { return provider.Request{Path: "/debits", Body: t} },
		Then: func(ctx context.Context, tx pgx.Tx, _ topUp, d debit, msg *handler.Message) error {
			return settle(ctx, tx, d, msg)
		},
	}
	return topUpJobs.Consumer(debitBank.Run(call.At(psp))), semel.Consumer{Name: "debits", Handler: handler.Validated(settle)}
}

// settle records a status, from the response or from a webhook. The row's lock makes the two take turns.
func settle(ctx context.Context, tx pgx.Tx, d debit, _ *handler.Message) error {
	var wallet, status, debitID string
	var cents int64
	err := tx.QueryRow(ctx, `SELECT wallet, cents, status, coalesce(debit_id, $2) FROM top_ups WHERE id = $1 FOR UPDATE`,
		d.Reference, d.ID).Scan(&wallet, &cents, &status, &debitID)
	isFinal := status == "succeeded" || status == "failed"
	switch {
	case err != nil:
		return err
	case debitID != d.ID:
		return handler.Permanent(fmt.Errorf("top-up %q has a second debit", d.Reference))
	case isFinal && (d.Status == status || d.Status == "pending"):
		return nil // the other way was faster
	case isFinal:
		return handler.Permanent(fmt.Errorf("top-up %q has %s, but is now reported as %s", d.Reference, status, d.Status))
	}

	_, err = tx.Exec(ctx, `UPDATE top_ups SET status = $2, debit_id = $3 WHERE id = $1`, d.Reference, d.Status, d.ID)
	if err == nil && d.Status == "succeeded" {
		_, err = tx.Exec(ctx, `
			INSERT INTO wallets (id, cents) VALUES ($1, $2)
			ON CONFLICT (id) DO UPDATE SET cents = wallets.cents + excluded.cents`, wallet, cents)
	}
	return err
}
