package manual

import (
	"context"
	"errors"
	"fmt"
	"log"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
)

// Delivery stands for a message of your broker's client.
type Delivery struct {
	ID, Type string
	Body     []byte
	Ack      func()
}

// Loop handles deliveries until ctx or the subscription ends.
// Close your client afterwards: the broker then takes back the unacknowledged messages.
func Loop(ctx context.Context, in *inbox.Inbox, deliveries <-chan Delivery) error {
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case d, ok := <-deliveries:
			if !ok {
				return errors.New("the subscription has ended")
			}
			err := Repeat(ctx, func() error {
				_, err := in.Process(ctx, &handler.Message{ID: d.ID, Type: d.Type, Payload: d.Body})
				return err
			})
			if err != nil {
				return err
			}
			d.Ack()
		}
	}
}

// Repeat calls try once a second, until it succeeds or ctx ends.
func Repeat(ctx context.Context, try func() error) error {
	for {
		err := try()
		if err == nil {
			return nil
		}
		log.Print(err)
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(time.Second):
		}
	}
}

// MarkPaid takes effect once for each id. Call it in Repeat, and then acknowledge the message.
func MarkPaid(ctx context.Context, pool *pgxpool.Pool, id, order string) error {
	return pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error {
		claimed, err := dedup.Claim(ctx, tx, "shipping", id)
		if err != nil || !claimed {
			return err // nil for a duplicate
		}
		tag, err := tx.Exec(ctx, `UPDATE orders SET status = 'PAID' WHERE id = $1`, order)
		if err == nil && tag.RowsAffected() == 0 {
			return fmt.Errorf("there is no order %q", order)
		}
		return err
	})
}
