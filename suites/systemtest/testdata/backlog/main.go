// This program leaves work for another process: stored messages, a due timer and the event of a dead letter.
// The tests build it against the last release.
//
// Its arguments are the database's URL, the schema and the consumer.
package main

import (
	"context"
	"errors"
	"log"
	"os"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
)

func main() {
	url, schema, consumer := os.Args[1], os.Args[2], os.Args[3]
	ctx := context.Background()
	pool := must(pgxpool.New(ctx, url))
	refuse := func(context.Context, pgx.Tx, *handler.Message) error {
		return handler.Permanent(errors.New("no such order"))
	}
	in := must(inbox.New(pool, consumer, refuse, inbox.Config{Schema: schema, Ordering: inbox.BestEffort, DeadLetterRoute: "shipping.dead"}))

	key, state := []byte("order-1"), []byte(`{"id":"p1","data":{"amount_cents":500}}`)
	versionZero := handler.Headers{{Name: handler.HeaderVersion, Value: []byte("0")}}
	must(in.StoreAll(ctx, []*handler.Message{
		{ID: "version zero", Key: key, Headers: versionZero, Payload: state},
		{ID: "real zero", Key: key, Version: 1, Payload: []byte(`{"data":{"amount_cents":0}}`)},
		{ID: "foreign metadata", Key: key, Version: 2, Payload: []byte(`{"id":"p1","data":{"note":"gift"}}`)},
		{ID: "both spellings", Key: key, Version: 3, Payload: []byte(`{"data":{"amount_cents":500,"amountCents":500}}`)},
		{ID: "thin event", Key: key, Payload: []byte(`{"id":"evt_1","object":"v2.core.event"}`)},
		{ID: "tombstone", Key: key},
	}))
	must(0, pgx.BeginFunc(ctx, pool, func(tx pgx.Tx) error {
		return inbox.NewTimers(schema, consumer).Set(ctx, tx, inbox.Timer{ID: "timer", Key: key, Payload: state})
	}))
	must(in.Process(ctx, &handler.Message{ID: "refused", Type: "order.returned", Payload: state}))
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}
