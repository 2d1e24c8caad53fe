package manual

import (
	"context"
	"database/sql"
	"fmt"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/outbox"
	"github.com/semel-go/semel/schema"
	"github.com/semel-go/semel/transports/kafka"
)

// Pay updates an order and writes its event. Both commit with tx, or neither does.
func Pay(ctx context.Context, tx *sql.Tx, orderID string, payload []byte) error {
	var id string
	err := tx.QueryRowContext(ctx, `UPDATE orders SET status = 'PAID' WHERE id = $1 RETURNING id`, orderID).Scan(&id)
	if err != nil {
		return fmt.Errorf("pay order %q: %w", orderID, err)
	}
	return outbox.WriteSQL(ctx, tx, outbox.Event{
		AggregateType: "order", AggregateID: id, Type: "OrderPaid", Payload: payload,
	})
}

// Publish runs a relay until ctx ends. Events of the aggregate type "order" go to the topic "order".
func Publish(ctx context.Context, pool *pgxpool.Pool, brokers []string) error {
	publisher, err := kafka.OpenPublisher(kgo.SeedBrokers(brokers...))
	if err != nil {
		return err
	}
	service, err := semel.New(pool, semel.Config{
		Relays:  []semel.Relay{{Publisher: publisher.Route(outbox.AggregateType)}},
		Migrate: true, // creates Semel's tables
	})
	if err != nil {
		return err
	}
	return service.Run(ctx)
}

// NewWakingWriter returns a writer for handlers, which wakes the relays of other processes after
// each commit. It also returns the notifier's task, which you pass to the service's Run.
func NewWakingWriter(pool *pgxpool.Pool) (outbox.Writer, func(context.Context) error) {
	notifier := outbox.NewNotifier(pool, schema.Default)
	return outbox.Writer{}.AfterCommit(notifier.Wake), notifier.Run
}
