package sqlxtx_test

import (
	"context"
	"database/sql"
	"fmt"
	"log"

	"github.com/jackc/pgx/v5/stdlib"
	"github.com/jmoiron/sqlx"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/handler/sqltx"
	"github.com/semel-go/semel/handler/sqlxtx"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit/exampledb"
)

func ExampleFrom() {
	pool, done := exampledb.Open()
	defer done()
	db := sqlx.NewDb(stdlib.OpenDBFromPool(pool), "pgx")
	defer func() { _ = db.Close() }()

	type order struct {
		ID     int64
		Status string
	}

	// HTTP code can call this repository too.
	markPaid := func(ctx context.Context, id int64) error {
		o := order{ID: id, Status: "PAID"}
		_, err := sqlxtx.From(ctx, db).NamedExecContext(ctx, `UPDATE orders SET status = :status WHERE id = :id`, o)
		return err
	}
	pay := sqltx.JSON(func(ctx context.Context, tx *sql.Tx, p struct{ Order int64 }, _ *handler.Message) error {
		return markPaid(sqlxtx.With(ctx, db, tx), p.Order)
	})
	in, err := inbox.New(pool, "billing", pay, inbox.Config{})
	if err != nil {
		log.Fatal(err)
	}
	outcome, err := in.Process(context.Background(), &handler.Message{ID: "evt_1", Payload: []byte(`{"order": 42}`)})
	fmt.Println(outcome, err, exampledb.Status(pool, 42))
	// Output: processed <nil> PAID
}
