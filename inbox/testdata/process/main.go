// This program passes one message to Process, and prints its outcome. The tests build it against a release.
//
// Its arguments are the database's URL, the schema, and the message as JSON.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"os"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
)

func main() {
	ctx := context.Background()
	var msg handler.Message
	if err := json.Unmarshal([]byte(os.Args[3]), &msg); err != nil {
		log.Fatal(err)
	}
	succeed := func(context.Context, pgx.Tx, *handler.Message) error { return nil }
	in := must(inbox.New(must(pgxpool.New(ctx, os.Args[1])), "shipping", succeed, inbox.Config{Schema: os.Args[2]}))
	fmt.Print(must(in.Process(ctx, &msg)))
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}
