package manual

import (
	"context"
	"errors"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/outbox"
)

// Batched returns a consumer whose transactions hold up to 10 messages.
func Batched(source handler.Source, h handler.Func) semel.Consumer {
	return semel.Consumer{Name: "orders", Source: source, Handler: h, Config: inbox.Config{MaxBatch: 10}}
}

type deposit struct {
	Account string
	Cents   int64
}

// Deposits returns a consumer that credits accounts.
func Deposits(source handler.Source) semel.Consumer {
	credit := handler.QueuedJSON(func(ctx context.Context, b *pgx.Batch, d deposit, msg *handler.Message) error {
		update := b.Queue(`UPDATE accounts SET balance = balance + $2 WHERE id = $1`, d.Account, d.Cents)
		update.Exec(func(tag pgconn.CommandTag) error { // optional: checks the result
			if tag.RowsAffected() == 0 {
				return handler.Permanent(errors.New("unknown account"))
			}
			return nil
		})
		return outbox.Queue(ctx, b, outbox.Event{
			AggregateType: "account", AggregateID: d.Account, Type: "Credited", Payload: msg.Payload,
		})
	})
	return semel.Consumer{Name: "deposits", Source: source, Handler: credit, Config: inbox.Config{MaxBatch: 100}}
}

// PageViews returns a consumer that inserts the rows of a batch with one statement.
func PageViews(source handler.Source) semel.Consumer {
	insert := handler.Batch(func(ctx context.Context, tx pgx.Tx, msgs []*handler.Message) error {
		paths := make([]string, len(msgs))
		for i, msg := range msgs {
			paths[i] = string(msg.Payload)
		}
		_, err := tx.Exec(ctx, `INSERT INTO page_views SELECT unnest($1::text[])`, paths)
		return err
	})
	return semel.Consumer{Name: "analytics", Source: source, Handler: insert, Config: inbox.Config{MaxBatch: 100}}
}
