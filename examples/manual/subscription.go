package manual

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
)

var billingTimers = inbox.NewTimers("", "billing")

// scheduleRenewal sets or moves the timer. Call it in each transaction that writes renews_at, after that write.
func scheduleRenewal(ctx context.Context, tx pgx.Tx, customer string, at time.Time) error {
	err := billingTimers.Set(ctx, tx, inbox.Timer{Name: "renew:" + customer, Key: []byte(customer), At: at, Type: "renew", Payload: []byte(customer)})
	if errors.Is(err, inbox.ErrTimerDue) {
		return nil // renew locks the row, so it will read the new date
	}
	return err
}

func renew(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
	customer := string(msg.Payload)
	var active, due bool
	var at time.Time
	err := tx.QueryRow(ctx, `SELECT active, renews_at <= now(), renews_at FROM subscriptions WHERE customer = $1 FOR UPDATE`,
		customer).Scan(&active, &due, &at)
	if err == nil && active && due {
		at, err = billMonth(ctx, tx, customer) // writes the invoice and the next renews_at, and calls chargeLater
	}
	if err != nil || !active {
		return err
	}
	return scheduleRenewal(ctx, tx, customer, at)
}

func unsubscribe(ctx context.Context, tx pgx.Tx, customer string) error {
	tag, err := tx.Exec(ctx, `UPDATE subscriptions SET active = false WHERE customer = $1`, customer)
	if err != nil {
		return err
	}
	if tag.RowsAffected() == 0 {
		return fmt.Errorf("there is no subscription of %q", customer)
	}
	_, err = billingTimers.Cancel(ctx, tx, "renew:"+customer)
	return err
}

func billMonth(ctx context.Context, tx pgx.Tx, customer string) (next time.Time, err error) {
	var period string
	var invoice []byte
	err = tx.QueryRow(ctx, `
		WITH invoice AS (
			INSERT INTO invoices (customer, period)
			SELECT customer, to_char(renews_at AT TIME ZONE 'UTC', 'YYYY-MM-DD') FROM subscriptions WHERE customer = $1
			RETURNING period
		)
		UPDATE subscriptions SET renews_at = renews_at + interval '1 month' FROM invoice WHERE customer = $1
		RETURNING period, json_build_object('customer', customer, 'period', period), renews_at`, customer).Scan(&period, &invoice, &next)
	if err != nil {
		return next, err
	}
	return next, chargeLater(ctx, tx, customer, period, invoice)
}

// chargeLater needs the id of a customer that no other tenant or database has, such as a UUID.
func chargeLater(ctx context.Context, tx pgx.Tx, customer, period string, invoice []byte) error {
	job := inbox.Timer{ID: customer + ":" + period, Type: "invoice.due", Key: []byte(customer), Payload: invoice}
	return inbox.NewTimers("", "charges").Set(ctx, tx, job)
}
