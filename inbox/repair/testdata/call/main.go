// This program handles one message that makes a call. The tests build it against a release.
//
// Its arguments are the database's URL, the schema, the message's id and key, and the call's result.
package main

import (
	"context"
	"log"
	"os"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
)

func main() {
	ctx, schema := context.Background(), os.Args[2]
	pool := must(pgxpool.New(ctx, os.Args[1]))
	ledger := must(calls.New(pool, calls.Config{Schema: schema}))
	charge := func(ctx context.Context, msg *handler.Message) error {
		_, err := ledger.Do(ctx, msg, "charge", func(context.Context, string) ([]byte, error) { return []byte(os.Args[5]), nil }, calls.Options{})
		return err
	}
	succeed := func(context.Context, pgx.Tx, *handler.Message) error { return nil }
	in := must(inbox.New(pool, "shipping", succeed, inbox.Config{Schema: schema, Prepare: charge}))
	must(in.Process(ctx, &handler.Message{ID: os.Args[3], Key: []byte(os.Args[4])}))
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}
