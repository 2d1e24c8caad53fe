package semel_test

import (
	"context"
	"fmt"
	"log"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit/exampledb"
	"github.com/semel-go/semel/outbox"
	"github.com/semel-go/semel/transports/kafka"
)

type Payment struct {
	OrderID int64 `json:"order_id"`
}

func markPaid(ctx context.Context, tx pgx.Tx, p Payment, msg *handler.Message) error {
	tag, err := tx.Exec(ctx, `UPDATE orders SET status = 'PAID' WHERE id = $1`, p.OrderID)
	if err != nil {
		return err
	}
	if tag.RowsAffected() == 0 {
		return fmt.Errorf("there is no order %d", p.OrderID) // Semel retries the message
	}
	return outbox.Write(ctx, tx, outbox.Event{
		AggregateType: "order", AggregateID: fmt.Sprint(p.OrderID),
		Type: "order.paid", Payload: msg.Payload,
	})
}

func runOrders(ctx context.Context, pool *pgxpool.Pool, brokers []string) error {
	seeds := kgo.SeedBrokers(brokers...)
	source := kafka.NewSource(kafka.SourceConfig{Group: "orders", Topics: []string{"payments"}}, seeds)
	publisher, err := kafka.OpenPublisher(seeds)
	if err != nil {
		return err
	}

	service, err := semel.New(pool, semel.Config{
		Consumers: []semel.Consumer{{Name: "orders", Handler: handler.JSON(markPaid), Source: source}},
		Relays:    []semel.Relay{{Publisher: publisher.Route(outbox.AggregateType)}},
		Migrate:   true, // creates Semel's tables
	})
	if err != nil {
		return err
	}
	return service.Run(ctx)
}

// The service of the package documentation handles a payment, and publishes its event.
func Example() {
	pool, done := exampledb.Open() // in a program: pgxpool.New
	defer done()
	ctx, shutDown := context.WithTimeout(context.Background(), 3*time.Minute) // in a program: signal.NotifyContext
	defer shutDown()
	cluster := kfake.MustCluster(kfake.SeedTopics(1, "payments", "order"))
	defer cluster.Close()

	go func() {
		defer shutDown()
		payAndAwaitEvent(ctx, cluster.ListenAddrs())
	}()
	if err := runOrders(ctx, pool, cluster.ListenAddrs()); err != nil {
		log.Fatal(err)
	}
	fmt.Println("order 42 is", exampledb.Status(pool, 42))

	// Output:
	// event about order 42
	// order 42 is PAID
}

// payAndAwaitEvent stands for the other services, which send payments and read events.
func payAndAwaitEvent(ctx context.Context, brokers []string) {
	client, err := kgo.NewClient(kgo.SeedBrokers(brokers...), kgo.ConsumeTopics("order"))
	if err != nil {
		log.Fatal(err)
	}
	defer client.Close()
	msgs := []*handler.Message{{ID: "evt_1", Payload: []byte(`{"order_id": 42}`)}}
	if errs := kafka.NewPublisher(client).To("payments").Publish(ctx, msgs); errs[0] != nil {
		log.Fatal(errs[0])
	}
	for _, event := range client.PollRecords(ctx, 1).Records() {
		fmt.Printf("event about order %s\n", event.Key)
	}
}
