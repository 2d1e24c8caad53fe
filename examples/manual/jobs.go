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

type order struct {
	ID string `json:"id"`
}

var (
	orderJobs = jobs.NewQueue("orders", inbox.Config{})
	expiry    = jobs.Define(orderJobs, "expire", jobs.Spec[order]{ID: func(o order) string { return o.ID }})
)

func placeOrder(ctx context.Context, tx pgx.Tx, id string) error {
	if _, err := tx.Exec(ctx, `INSERT INTO orders (id, state) VALUES ($1, 'unpaid')`, id); err != nil {
		return err
	}
	_, err := expiry.After(30*time.Minute).Add(ctx, tx, order{ID: id})
	return err
}

func expireOrder(ctx context.Context, tx pgx.Tx, o order, _ *handler.Message) error {
	_, err := tx.Exec(ctx, `UPDATE orders SET state = 'expired' WHERE id = $1 AND state = 'unpaid'`, o.ID)
	return err
}

// Orders returns the consumer that runs the queue's jobs. It needs no source.
func Orders() semel.Consumer {
	return orderJobs.Consumer(expiry.Handle(expireOrder))
}

func payOrder(ctx context.Context, tx pgx.Tx, id string) error {
	tag, err := tx.Exec(ctx, `
		UPDATE orders SET state = CASE state WHEN 'unpaid' THEN 'paid' WHEN 'expired' THEN 'refund_due' ELSE state END
		WHERE id = $1`, id)
	if err != nil {
		return err
	}
	if tag.RowsAffected() == 0 {
		return fmt.Errorf("there is no order %q", id)
	}
	_, err = expiry.Cancel(ctx, tx, order{ID: id}) // if that is too late, expireOrder finds the order paid
	return err
}
