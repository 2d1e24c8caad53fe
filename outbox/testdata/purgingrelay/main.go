// This program runs a relay without an archive, whose short retention makes it purge within a minute. A test
// builds it in the tree of the last release, and kills it.
//
// Its arguments are the database's URL and the schema.
package main

import (
	"context"
	"log"
	"os"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/outbox"
	"github.com/semel-go/semel/transports/memory"
)

func main() {
	ctx := context.Background()
	pool, err := pgxpool.New(ctx, os.Args[1])
	if err != nil {
		log.Fatal(err)
	}
	relay, err := outbox.NewRelay(pool, memory.NewQueue("events"), outbox.RelayConfig{Schema: os.Args[2], Retention: time.Minute})
	if err != nil {
		log.Fatal(err)
	}
	log.Fatal(relay.Run(ctx))
}
