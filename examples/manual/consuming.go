package manual

import (
	"context"
	"encoding/json"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/transports/kafka"
)

type payment struct {
	OrderID int64 `json:"order_id"`
}

func markPaid(ctx context.Context, tx pgx.Tx, p payment, _ *handler.Message) error {
	_, err := tx.Exec(ctx, `UPDATE orders SET status = 'PAID' WHERE id = $1`, p.OrderID)
	return err
}

// Consume handles the records of the topic "payments" until ctx ends.
func Consume(ctx context.Context, pool *pgxpool.Pool, brokers []string) error {
	in, err := inbox.New(pool, "orders", handler.JSON(markPaid), inbox.Config{})
	if err != nil {
		return err
	}
	source := kafka.NewSource(kafka.SourceConfig{Group: "orders", Topics: []string{"payments"}},
		kgo.SeedBrokers(brokers...))
	return in.Run(ctx, source)
}

// InvoiceNumber is a function for Config.ID. It reads the id from the payload.
func InvoiceNumber(msg *handler.Message) (string, error) {
	var invoice struct {
		Number string `json:"number"`
	}
	err := json.Unmarshal(msg.Payload, &invoice)
	return invoice.Number, err
}

// ShortRetries returns settings that give up after 8 attempts, or after 10 minutes.
func ShortRetries() inbox.Config {
	return inbox.Config{Retry: inbox.Retry{Attempts: 8, MaxAge: 10 * time.Minute}}
}
