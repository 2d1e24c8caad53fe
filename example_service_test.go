package semel_test

import (
	"context"
	"errors"
	"fmt"
	"log"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit/exampledb"
	"github.com/semel-go/semel/outbox"
)

// printer stands for the publisher of a broker.
type printer struct{ afterwards func() }

func (p printer) Publish(_ context.Context, msgs []*handler.Message) []error {
	for _, msg := range msgs {
		fmt.Println("published", msg.Type)
	}
	p.afterwards()
	return make([]error, len(msgs))
}

// A task stores a message, the consumer handles it, and the relay publishes its event.
func ExampleService() {
	pool, done := exampledb.Open()
	defer done()
	ctx, shutDown := context.WithCancel(context.Background()) // in a program: signal.NotifyContext
	defer shutDown()
	publisher := printer{afterwards: shutDown}

	markPaid := func(ctx context.Context, tx pgx.Tx, _ *handler.Message) error {
		tag, err := tx.Exec(ctx, `UPDATE orders SET status = 'PAID' WHERE id = 42`)
		if err != nil {
			return err
		}
		if tag.RowsAffected() == 0 {
			return errors.New("there is no order 42")
		}
		return outbox.Write(ctx, tx, outbox.Event{AggregateType: "order", AggregateID: "42", Type: "order.paid"})
	}

	// The task stands for a webhook.
	var service *semel.Service
	task := func(ctx context.Context) error {
		_, err := service.Inbox("payments").Store(ctx, &handler.Message{ID: "evt_1"})
		return err
	}

	service, err := semel.New(pool, semel.Config{
		Consumers: []semel.Consumer{{Name: "payments", Handler: markPaid}},
		Relays:    []semel.Relay{{Publisher: publisher}},
		Migrate:   true,
	})
	if err != nil {
		log.Fatal(err)
	}
	if err := service.Run(ctx, task); err != nil {
		log.Fatal(err)
	}
	fmt.Println(exampledb.Status(pool, 42))

	// Output:
	// published order.paid
	// PAID
}
