package manual

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/jobs"
	"github.com/semel-go/semel/provider"
)

// bill is the payload of a job.
type bill struct {
	Invoice  string `json:"invoice"` // unique across your databases and tenants, such as a UUID
	Customer string `json:"customer"`
	Cents    int64  `json:"cents"`
}

// Validate runs before the call, so an invalid bill never reaches the provider.
func (b bill) Validate() error {
	if b.Cents <= 0 {
		return errors.New("cents must be positive")
	}
	return nil
}

// charge has the fields of the provider's response that you need.
type charge struct {
	ID     string `json:"id"`
	Status string `json:"status"`
}

// Declined tells a declined card from a payment.
func (c charge) Declined() bool { return c.Status == "declined" }

// Validate leaves any other response to an operator, so that it is not booked as a payment.
func (c charge) Validate() error {
	if c.ID == "" || c.Status != "succeeded" {
		return errors.New("the charge has no id, or an unexpected status")
	}
	return nil
}

// NewPSP describes the payment service provider. Call it once, at startup.
func NewPSP(pool *pgxpool.Pool, url, apiKey string) (*provider.Provider, error) {
	return provider.New(pool, provider.Config{
		URL:       url,
		Header:    http.Header{"Authorization": {"Bearer " + apiKey}},
		KeyHeader: "Idempotency-Key",
		Calls:     calls.Options{KeyTTL: 24 * time.Hour}, // how long this provider remembers a key
	})
}

var (
	bankJobs   = jobs.NewQueue("bank", inbox.Config{})
	chargeBill = jobs.Define(bankJobs, "charge", jobs.Spec[bill]{ID: func(b bill) string { return b.Invoice }})
)

// Bank returns the consumer that charges each bill once.
func Bank(pool *pgxpool.Pool, psp *provider.Provider) semel.Consumer {
	pay := provider.Call[bill, charge]{
		If:       func(ctx context.Context, b bill) (bool, error) { return isOpen(ctx, pool, b.Invoice) },
		Request:  func(b bill) provider.Request { return provider.Request{Path: "/charges", Body: b} },
		Declines: []int{http.StatusPaymentRequired},
		Then:     recordCharge,
	}
	return bankJobs.Consumer(chargeBill.Run(pay.At(psp)))
}

func isOpen(ctx context.Context, pool *pgxpool.Pool, invoice string) (open bool, err error) {
	err = pool.QueryRow(ctx, `SELECT state = 'open' FROM invoices WHERE id = $1`, invoice).Scan(&open)
	return open, err
}

// recordCharge runs in the job's transaction. The customer may have paid in another way since isOpen ran.
func recordCharge(ctx context.Context, tx pgx.Tx, b bill, c charge, _ *handler.Message) error {
	if c.Declined() {
		_, err := tx.Exec(ctx, `UPDATE invoices SET state = 'declined' WHERE id = $1 AND state = 'open'`, b.Invoice)
		return err
	}
	tag, err := tx.Exec(ctx, `
		UPDATE invoices SET charge_id = $2, state = CASE state WHEN 'open' THEN 'paid' ELSE 'refund_due' END
		WHERE id = $1`, b.Invoice, c.ID)
	if err == nil && tag.RowsAffected() == 0 {
		return fmt.Errorf("there is no invoice %q", b.Invoice)
	}
	return err
}
