package manual

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/jobs"
	"github.com/semel-go/semel/provider"
)

// collection is one try to charge an invoice. Declines counts the tries before it.
type collection struct {
	Bill     bill `json:"bill"`
	Declines int  `json:"declines"`
}

// Validate runs before the call. Semel does not call the Validate method of a field.
func (c collection) Validate() error { return c.Bill.Validate() }

var (
	dunningJobs = jobs.NewQueue("dunning", inbox.Config{})
	collect     = jobs.Define(dunningJobs, "collect", jobs.Spec[collection]{
		ID: func(c collection) string { return fmt.Sprint(c.Bill.Invoice, ":", c.Declines) },
	})
	refund = jobs.Define(dunningJobs, "refund", jobs.Spec[charge]{ID: func(c charge) string { return c.ID }})

	// waits has the time from each decline to the next try. The fourth decline is the last.
	waits = []time.Duration{3 * 24 * time.Hour, 5 * 24 * time.Hour, 7 * 24 * time.Hour}
)

// Dunning returns the consumer that collects invoices.
func Dunning(pool *pgxpool.Pool, psp *provider.Provider) semel.Consumer {
	pay := provider.Call[collection, charge]{
		If: func(ctx context.Context, c collection) (isNext bool, err error) {
			err = pool.QueryRow(ctx, `SELECT state = 'open' AND declines = $2 FROM invoices WHERE id = $1`,
				c.Bill.Invoice, c.Declines).Scan(&isNext)
			return isNext, err
		},
		Request:  func(c collection) provider.Request { return provider.Request{Path: "/charges", Body: c.Bill} },
		Declines: []int{http.StatusPaymentRequired},
		Then:     recordCollection,
	}
	payBack := provider.Call[charge, struct{}]{
		Request: func(c charge) provider.Request {
			return provider.Request{Path: "/charges/{id}/refund", Params: []string{c.ID}}
		},
		Then: func(ctx context.Context, tx pgx.Tx, c charge, _ struct{}, _ *handler.Message) error {
			_, err := tx.Exec(ctx, `UPDATE invoices SET refunded = true WHERE charge_id = $1`, c.ID)
			return err
		},
	}
	return dunningJobs.Consumer(collect.Run(pay.At(psp)), refund.Run(payBack.At(psp)))
}

// recordCollection locks the invoice, because the customer can pay at any moment.
func recordCollection(ctx context.Context, tx pgx.Tx, c collection, result charge, _ *handler.Message) error {
	invoice := c.Bill.Invoice
	var open bool
	err := tx.QueryRow(ctx, `SELECT state = 'open' FROM invoices WHERE id = $1 FOR UPDATE`, invoice).Scan(&open)
	if err != nil {
		return err
	}

	switch {
	case result.Declined() && open:
		return recordDecline(ctx, tx, c)
	case result.Declined():
		return nil
	case open:
		_, err = tx.Exec(ctx, `UPDATE invoices SET state = 'paid', charge_id = $2 WHERE id = $1`, invoice, result.ID)
		return err
	}

	// The customer has paid in another way during the call, so the charge must go back.
	if _, err := tx.Exec(ctx, `UPDATE invoices SET charge_id = $2 WHERE id = $1`, invoice, result.ID); err != nil {
		return err
	}
	_, err = refund.Add(ctx, tx, result)
	return err
}

// recordDecline adds the next try, or gives the invoice up.
func recordDecline(ctx context.Context, tx pgx.Tx, c collection) error {
	state := "uncollectible"
	if c.Declines < len(waits) {
		state = "open"
		next := collection{Bill: c.Bill, Declines: c.Declines + 1}
		if _, err := collect.After(waits[c.Declines]).Add(ctx, tx, next); err != nil {
			return err
		}
	}
	_, err := tx.Exec(ctx, `UPDATE invoices SET state = $2, declines = declines + 1 WHERE id = $1`, c.Bill.Invoice, state)
	return err
}

// payByTransfer books a payment that has arrived in another way. If it reports false, the invoice was
// already paid, and you owe the customer that transfer.
func payByTransfer(ctx context.Context, tx pgx.Tx, invoice string) (booked bool, err error) {
	tag, err := tx.Exec(ctx, `UPDATE invoices SET state = 'paid' WHERE id = $1 AND state IN ('open', 'uncollectible')`, invoice)
	return tag.RowsAffected() == 1, err
}
