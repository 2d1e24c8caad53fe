// This program starts the consumer "shipping", which records its settings, and exits. A test builds it in the
// tree of the last release.
//
// Its arguments are the database's URL, the schema and the retention.
package main

import (
	"context"
	"log"
	"os"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
)

func main() {
	ctx := context.Background()
	cfg := inbox.Config{Schema: os.Args[2], Retention: must(time.ParseDuration(os.Args[3]))}
	in := must(inbox.New(must(pgxpool.New(ctx, os.Args[1])), "shipping", handler.Skip, cfg))
	must(0, in.Ready(ctx))
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}
