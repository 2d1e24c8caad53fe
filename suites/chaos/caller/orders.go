package main

import (
	"context"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit/provider"
)

// orders knows which orders are cancelled, and cancels some at the worst times.
type orders struct{ pool *pgxpool.Pool }

func (o orders) isOpen(ctx context.Context, i provider.Invoice) (open bool, err error) {
	err = o.pool.QueryRow(ctx, `SELECT NOT EXISTS (SELECT FROM cancelled WHERE number = $1)`, i.Number).Scan(&open)
	return open, err
}

// cancelSomeDuringCall runs while the provider has the request of message n, and cancels every third order.
// If the provider refuses the token of that request, the call is rightly left out.
func (o orders) cancelSomeDuringCall(ctx context.Context, n int, number string) {
	if n%3 == 0 {
		o.cancel(ctx, number)
	}
}

// cancelSomeAfterCall runs once the invoice of message n is made, and cancels every sixth order. So even a
// short run has cancellations that come too late.
func (o orders) cancelSomeAfterCall(ctx context.Context, n int, number string) {
	if n%6 == 2 {
		o.cancel(ctx, number)
	}
}

// cancel ignores an error. The order then stays open, which the count accepts.
func (o orders) cancel(ctx context.Context, number string) {
	_, _ = o.pool.Exec(context.WithoutCancel(ctx), `INSERT INTO cancelled (number) VALUES ($1) ON CONFLICT DO NOTHING`, number)
}

// insertReceipt inserts one row, whose invoice is empty if the call was left out. The table has no
// unique key on the message, so duplicates stay visible.
func insertReceipt(ctx context.Context, tx pgx.Tx, msg *handler.Message, receipt provider.Receipt) error {
	_, err := tx.Exec(ctx, `INSERT INTO receipts (message, number, invoice) VALUES ($1, $2, $3)`, msg.ID, receipt.Number, receipt.ID)
	return err
}
