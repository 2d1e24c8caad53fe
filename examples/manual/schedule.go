package manual

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/jobs"
)

// BillingRun returns a consumer that runs each night at 02:00. A run only adds the job for the first page.
func BillingRun(zone *time.Location) semel.Consumer {
	start := func(ctx context.Context, tx pgx.Tx, period semel.Period, _ *handler.Message) error {
		_, err := billPage.Add(ctx, tx, page{Run: period.To.Unix(), Month: period.To.In(zone).Format("2006-01")})
		return err
	}
	return semel.Consumer{Name: "billing-run", Schedule: semel.Daily(2, 0, zone), Handler: handler.JSON(start)}
}

// page stands for the accounts that follow the account After.
type page struct {
	Run   int64  `json:"run"`
	Month string `json:"month"`
	After string `json:"after"`
}

const pageSize = 100

var (
	pageJobs = jobs.NewQueue("billing-pages", inbox.Config{})
	billPage = jobs.Define(pageJobs, "page", jobs.Spec[page]{ID: func(p page) string { return fmt.Sprint(p.Run, ":", p.After) }})
)

// BillingPages returns the consumer of the pages.
func BillingPages() semel.Consumer {
	return pageJobs.Consumer(billPage.Handle(billAccounts))
}

// billAccounts commits the invoices of one page, their charges and the next page together.
func billAccounts(ctx context.Context, tx pgx.Tx, p page, _ *handler.Message) error {
	rows, err := tx.Query(ctx, `
		SELECT id || ':' || $1, id, monthly_cents FROM accounts
		WHERE active AND id > $2 ORDER BY id LIMIT $3`, p.Month, p.After, pageSize)
	if err != nil {
		return err
	}
	bills, err := pgx.CollectRows(rows, pgx.RowToStructByPos[bill])
	if err != nil {
		return err
	}
	for _, b := range bills {
		if err := issueInvoice(ctx, tx, b); err != nil {
			return err
		}
	}
	if len(bills) < pageSize {
		return nil
	}
	p.After = bills[len(bills)-1].Customer
	_, err = billPage.Add(ctx, tx, p)
	return err
}

// issueInvoice writes an invoice and adds the job that charges it, unless the invoice exists.
func issueInvoice(ctx context.Context, tx pgx.Tx, b bill) error {
	tag, err := tx.Exec(ctx, `
		INSERT INTO invoices (id, cents, state) VALUES ($1, $2, 'open')
		ON CONFLICT (id) DO NOTHING`, b.Invoice, b.Cents)
	if err == nil && tag.RowsAffected() == 1 {
		_, err = chargeBill.Add(ctx, tx, b)
	}
	return err
}
