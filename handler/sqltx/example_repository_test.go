package sqltx_test

import (
	"context"
	"database/sql"
	"fmt"
	"log"

	"github.com/jackc/pgx/v5/stdlib"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/handler/sqltx"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit/exampledb"
)

func ExampleFrom() {
	pool, done := exampledb.Open()
	defer done()
	db := stdlib.OpenDBFromPool(pool)
	defer func() { _ = db.Close() }()

	// HTTP code can call this repository too.
	markPaid := func(ctx context.Context, order int64) error {
		_, err := sqltx.From(ctx, db).ExecContext(ctx, `UPDATE orders SET status = 'PAID' WHERE id = $1`, order)
		return err
	}
	pay := sqltx.JSON(func(ctx context.Context, tx *sql.Tx, p struct{ Order int64 }, _ *handler.Message) error {
		return markPaid(sqltx.With(ctx, db, tx), p.Order)
	})
	in, err := inbox.New(pool, "billing", pay, inbox.Config{})
	if err != nil {
		log.Fatal(err)
	}
	outcome, err := in.Process(context.Background(), &handler.Message{ID: "evt_1", Payload: []byte(`{"order": 42}`)})
	fmt.Println(outcome, err, exampledb.Status(pool, 42))
	// Output: processed <nil> PAID
}
