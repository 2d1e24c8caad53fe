package manual

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/jobs"
)

// renewal is valid only while its subscription has the same version.
type renewal struct {
	Customer string `json:"customer"` // unique across your databases and tenants, such as a UUID
	Version  int64  `json:"version"`
}

var (
	renewalJobs = jobs.NewQueue("renewals", inbox.Config{})
	renewals    = jobs.Define(renewalJobs, "renew", jobs.Spec[renewal]{
		ID: func(r renewal) string { return fmt.Sprint(r.Customer, ":", r.Version) },
	})
)

// Renewals returns the consumer that renews subscriptions. [Bank] charges their invoices.
func Renewals() semel.Consumer {
	return renewalJobs.Consumer(renewals.Handle(renew))
}

// scheduleRenewal starts a subscription, or changes its date. The job of the earlier date then does nothing.
func scheduleRenewal(ctx context.Context, tx pgx.Tx, customer string, at time.Time) error {
	next := renewal{Customer: customer}
	err := tx.QueryRow(ctx, `
		UPDATE subscriptions SET active = true, renews_at = $2, version = version + 1
		WHERE customer = $1 RETURNING version`, customer, at).Scan(&next.Version)
	if err != nil {
		return err
	}
	_, err = renewals.At(at).Add(ctx, tx, next)
	return err
}

// renew bills one month, and adds the job for the next.
func renew(ctx context.Context, tx pgx.Tx, r renewal, _ *handler.Message) error {
	b := bill{Customer: r.Customer}
	var next time.Time
	err := tx.QueryRow(ctx, `
		SELECT customer || ':' || to_char(renews_at AT TIME ZONE 'UTC', 'YYYY-MM-DD'), cents, renews_at + interval '1 month'
		FROM subscriptions WHERE customer = $1 AND version = $2 AND active
		FOR UPDATE`, r.Customer, r.Version).Scan(&b.Invoice, &b.Cents, &next)
	if errors.Is(err, pgx.ErrNoRows) { // it was cancelled, or its date has changed
		return nil
	}
	if err != nil {
		return err
	}
	if err := issueInvoice(ctx, tx, b); err != nil {
		return err
	}
	return scheduleRenewal(ctx, tx, r.Customer, next)
}

// unsubscribe leaves the job of the next renewal, which will do nothing.
func unsubscribe(ctx context.Context, tx pgx.Tx, customer string) error {
	tag, err := tx.Exec(ctx, `UPDATE subscriptions SET active = false WHERE customer = $1`, customer)
	if err == nil && tag.RowsAffected() == 0 {
		return fmt.Errorf("there is no subscription of %q", customer)
	}
	return err
}
