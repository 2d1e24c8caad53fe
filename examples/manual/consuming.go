package manual

import (
	"context"
	"database/sql"
	"encoding/json"
	"fmt"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/handler/sqltx"
	"github.com/semel-go/semel/transports/kafka"
)

type payment struct {
	OrderID int64 `json:"order_id"`
}

func markPaid(ctx context.Context, tx *sql.Tx, p payment, _ *handler.Message) error {
	result, err := tx.ExecContext(ctx, `UPDATE orders SET status = 'PAID' WHERE id = $1`, p.OrderID)
	if err != nil {
		return err
	}
	rows, err := result.RowsAffected()
	if err == nil && rows == 0 {
		return fmt.Errorf("there is no order %d", p.OrderID) // Semel retries the message
	}
	return err
}

// Consume handles the records of the topic "payments" until ctx ends.
func Consume(ctx context.Context, databaseURL string, brokers []string) error {
	config, err := pgxpool.ParseConfig(databaseURL)
	if err != nil {
		return err
	}
	config.MaxConns = 10 // enough for 8 handlers at once
	pool, err := pgxpool.NewWithConfig(ctx, config)
	if err != nil {
		return err
	}
	defer pool.Close()

	source := kafka.NewSource(kafka.SourceConfig{Group: "orders", Topics: []string{"payments"}},
		kgo.SeedBrokers(brokers...))
	service, err := semel.New(pool, semel.Config{
		Consumers: []semel.Consumer{{Name: "orders", Source: source, Handler: sqltx.JSON(markPaid)}},
		Migrate:   true, // creates Semel's tables
	})
	if err != nil {
		return err
	}
	return service.Run(ctx)
}

// InvoiceNumber is a function for Config.ID. It reads the id from the payload.
func InvoiceNumber(msg *handler.Message) (string, error) {
	var invoice struct {
		Number string `json:"number"`
	}
	err := json.Unmarshal(msg.Payload, &invoice)
	return invoice.Number, err
}

// Customer is a function for Config.Key. A message that names no customer keeps its own key.
func Customer(msg *handler.Message) []byte {
	var event struct {
		Customer string `json:"customer"`
	}
	_ = json.Unmarshal(msg.Payload, &event) // the handler reports an invalid payload
	return []byte(event.Customer)
}
