package pgxtx_test

import (
	"context"
	"fmt"
	"log"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/handler/pgxtx"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit/exampledb"
)

func ExampleFrom() {
	pool, done := exampledb.Open()
	defer done()

	// HTTP code can call this repository too.
	markPaid := func(ctx context.Context, order int64) error {
		_, err := pgxtx.From(ctx, pool).Exec(ctx, `UPDATE orders SET status = 'PAID' WHERE id = $1`, order)
		return err
	}
	pay := handler.JSON(func(ctx context.Context, tx pgx.Tx, p struct{ Order int64 }, _ *handler.Message) error {
		return markPaid(pgxtx.With(ctx, pool, tx), p.Order)
	})
	in, err := inbox.New(pool, "billing", pay, inbox.Config{})
	if err != nil {
		log.Fatal(err)
	}
	outcome, err := in.Process(context.Background(), &handler.Message{ID: "evt_1", Payload: []byte(`{"order": 42}`)})
	fmt.Println(outcome, err, exampledb.Status(pool, 42))
	// Output: processed <nil> PAID
}
