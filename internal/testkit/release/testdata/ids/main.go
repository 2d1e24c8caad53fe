// This program passes one Kafka record to a consumer of the release de8d662, and prints the outcome.
// inbox/identity_upgrade_test.go builds it in the tree of that release.
//
// Its arguments are the database's URL, the schema, an action and the record as JSON.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"os"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
)

func main() {
	ctx, schema, action := context.Background(), os.Args[2], os.Args[3]
	var msg handler.Message
	check(json.Unmarshal([]byte(os.Args[4]), &msg))
	msg.ReadHeaders()
	pool, err := pgxpool.New(ctx, os.Args[1])
	check(err)
	ledger, err := calls.New(pool, calls.Config{Schema: schema})
	check(err)

	prepare := func(ctx context.Context, msg *handler.Message) error {
		switch action {
		case "fail":
			return handler.Permanent(errors.New("refused"))
		case "call": // the answer is lost, and the process dies
			options := calls.Options{Key: func(c calls.Call) string { return "R-" + c.Message }}
			_, _ = ledger.Do(ctx, msg, "invoice", func(_ context.Context, key string) ([]byte, error) {
				fmt.Print("called ", key)
				return nil, errors.New("no answer")
			}, options)
			os.Exit(0)
		}
		return nil
	}
	nothing := func(context.Context, pgx.Tx, *handler.Message) error { return nil }
	in, err := inbox.New(pool, "shipping", nothing, inbox.Config{Schema: schema, Prepare: prepare})
	check(err)
	accept := in.Process
	if action == "store" {
		accept = in.Store
	}
	outcome, err := accept(ctx, &msg)
	check(err)
	fmt.Print(outcome)
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
