package manual

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
)

var expiry = inbox.NewTimers("", "expiry") // the default schema, and the consumer that handles the timers

func placeOrder(ctx context.Context, tx pgx.Tx, id string) error {
	if _, err := tx.Exec(ctx, `INSERT INTO orders (id, state) VALUES ($1, 'unpaid')`, id); err != nil {
		return err
	}
	return expiry.Set(ctx, tx, inbox.Timer{ID: "expire:" + id, After: 30 * time.Minute, Payload: []byte(id)})
}

func expireOrder(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
	_, err := tx.Exec(ctx, `UPDATE orders SET state = 'expired' WHERE id = $1 AND state = 'unpaid'`, string(msg.Payload))
	return err
}

// Expiry returns the consumer of the timers, for your service. It needs no source.
func Expiry() semel.Consumer {
	return semel.Consumer{Name: "expiry", Handler: expireOrder}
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
	_, err = expiry.Cancel(ctx, tx, "expire:"+id) // if that is too late, expireOrder finds the order paid
	return err
}
