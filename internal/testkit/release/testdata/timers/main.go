// This program sets one timer, and handles all. The inbox's tests build it in this tree, and in that of release schema25.
// Its arguments are the database, the schema and its own name. A timer's payload is its due time.
package main

import (
	"context"
	"log"
	"os"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
)

func main() {
	ctx, schemaName, name := context.Background(), os.Args[2], os.Args[3]
	pool, err := pgxpool.New(ctx, os.Args[1])
	check(err)
	fire := func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		trace, _ := msg.Headers.First(handler.HeaderTraceparent)
		_, err := tx.Exec(ctx, `INSERT INTO `+pgx.Identifier{schemaName, "fired"}.Sanitize()+` VALUES ($1, $2, $3, $4, $5)`,
			name, msg.ID, string(msg.Key), string(trace), string(msg.Payload))
		return err
	}
	in, err := inbox.New(pool, "shipping", fire, inbox.Config{Schema: schemaName, Ordering: inbox.ViaInbox})
	check(err)
	check(pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error {
		return inbox.NewTimers(schemaName, "shipping").Set(ctx, tx, inbox.Timer{ID: name, Payload: []byte("epoch")})
	}))
	go func() { check(in.Work(ctx)) }()
	_, _ = os.Stdin.Read(make([]byte, 1)) // returns when the test has ended
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
