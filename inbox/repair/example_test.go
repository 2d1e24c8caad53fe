package repair_test

import (
	"context"
	"errors"
	"fmt"
	"log"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/inbox/repair"
	"github.com/semel-go/semel/internal/testkit/exampledb"
)

// A tool of your own replays one dead letter, and discards another.
func Example() {
	ctx := context.Background()
	pool, done := exampledb.Open()
	defer done()
	in, err := inbox.New(pool, "ledger", func(context.Context, pgx.Tx, *handler.Message) error {
		return handler.Permanent(errors.New("no such account"))
	}, inbox.Config{})
	if err != nil {
		log.Fatal(err)
	}
	for _, id := range []string{"evt_1", "evt_2"} {
		if _, err := in.Process(ctx, &handler.Message{ID: id}); err != nil {
			log.Fatal(err)
		}
	}
	filter := dlq.Filter{Consumer: "ledger", OldestFirst: true}
	letters, err := dlq.Store{}.List(ctx, pool, filter)
	if err != nil {
		log.Fatal(err)
	}

	var store repair.Store // of the default schema
	if err := store.Replay(ctx, pool, letters[0].ID, "ann"); err != nil {
		log.Fatal(err)
	}
	if err := store.Discard(ctx, pool, letters[1].ID, "ann"); err != nil {
		log.Fatal(err)
	}

	letters, err = dlq.Store{}.List(ctx, pool, filter)
	if err != nil {
		log.Fatal(err)
	}
	for _, l := range letters {
		fmt.Println(l.Message.ID, l.State, "by", l.DecidedBy)
	}
	// Output:
	// evt_1 replaying by ann
	// evt_2 discarded by ann
}
