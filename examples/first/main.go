// First is a consumer in one file. It receives one message twice and handles it
// once: it prints "processed", then "duplicate". It needs no broker and runs no
// service, see docs/guides/service.md. Set DATABASE_URL, and create the tables first:
//
//	semel migrate up
//	psql "$DATABASE_URL" -c 'CREATE TABLE shipments (order_id bigint NOT NULL)'
package main

import (
	"context"
	"fmt"
	"log"
	"os"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
)

type order struct {
	ID int64 `json:"id"`
}

// ship is the handler. Its writes and the record that the message was handled
// are one transaction: both commit or neither does.
func ship(ctx context.Context, tx pgx.Tx, o order, msg *handler.Message) error {
	_, err := tx.Exec(ctx, `INSERT INTO shipments (order_id) VALUES ($1)`, o.ID)
	return err
}

func main() {
	if err := run(context.Background()); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context) error {
	config, err := pgxpool.ParseConfig(os.Getenv("DATABASE_URL"))
	if err != nil {
		return err
	}
	config.MaxConns = 10 // enough for 8 handlers at once
	pool, err := pgxpool.NewWithConfig(ctx, config)
	if err != nil {
		return err
	}
	defer pool.Close()
	in, err := inbox.New(pool, "shipping", handler.JSON(ship), inbox.Config{})
	if err != nil {
		return err
	}
	for range 2 {
		outcome, err := in.Process(ctx, &handler.Message{ID: "evt_1", Payload: []byte(`{"id": 42}`)})
		if err != nil {
			return err
		}
		fmt.Println(outcome)
	}
	return nil
}
