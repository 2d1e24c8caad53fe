package sqltx_test

import (
	"context"
	"database/sql"
	"fmt"
	"log"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/handler/sqltx"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit/exampledb"
	"github.com/semel-go/semel/outbox"
)

func ExampleJSON() {
	pool, done := exampledb.Open()
	defer done()

	type payment struct{ Order int64 }
	pay := sqltx.JSON(func(ctx context.Context, tx *sql.Tx, p payment, _ *handler.Message) error {
		err := tx.QueryRowContext(ctx, `UPDATE orders SET status = 'PAID' WHERE id = $1 RETURNING id`, p.Order).Scan(&p.Order)
		if err != nil { // also if there is no such order
			return fmt.Errorf("pay order %d: %w", p.Order, err)
		}
		return outbox.WriteSQL(ctx, tx, outbox.Event{AggregateType: "order", AggregateID: fmt.Sprint(p.Order), Type: "order.paid"})
	})
	in, err := inbox.New(pool, "billing", pay, inbox.Config{})
	if err != nil {
		log.Fatal(err)
	}
	for range 2 {
		outcome, err := in.Process(context.Background(), &handler.Message{ID: "evt_1", Payload: []byte(`{"order": 42}`)})
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println(outcome, exampledb.Status(pool, 42))
	}
	// Output:
	// processed PAID
	// duplicate PAID
}
