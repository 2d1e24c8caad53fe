package gormtx_test

import (
	"context"
	"database/sql"
	"fmt"
	"log"

	"github.com/jackc/pgx/v5/stdlib"
	"gorm.io/gorm"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/handler/gormtx"
	"github.com/semel-go/semel/handler/sqltx"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit/exampledb"
)

func ExampleFrom() {
	pool, done := exampledb.Open()
	defer done()
	db, err := gorm.Open(dialector{stdlib.OpenDBFromPool(pool)}) // your program opens gorm.io/driver/postgres
	if err != nil {
		log.Fatal(err)
	}
	plugin, err := gormtx.Install(db)
	if err != nil {
		log.Fatal(err)
	}

	// HTTP code can call this repository too.
	markPaid := func(ctx context.Context, id int64) error {
		return gormtx.From(ctx, db).Table("orders").Where("id = ?", id).Update("status", "PAID").Error
	}
	pay := sqltx.JSON(func(ctx context.Context, tx *sql.Tx, p struct{ Order int64 }, _ *handler.Message) error {
		return markPaid(plugin.With(ctx, tx), p.Order)
	})
	in, err := inbox.New(pool, "billing", pay, inbox.Config{})
	if err != nil {
		log.Fatal(err)
	}
	outcome, err := in.Process(context.Background(), &handler.Message{ID: "evt_1", Payload: []byte(`{"order": 42}`)})
	fmt.Println(outcome, err, exampledb.Status(pool, 42))
	// Output: processed <nil> PAID
}
