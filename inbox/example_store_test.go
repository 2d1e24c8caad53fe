package inbox_test

import (
	"context"
	"fmt"
	"log"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit/exampledb"
)

// If a provider needs an immediate response, store the message. Any process
// that runs Work handles it later.
func ExampleInbox_Store() {
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	pool, done := exampledb.Open()
	defer done()
	in, err := inbox.New(pool, "billing", func(_ context.Context, _ pgx.Tx, msg *handler.Message) error {
		fmt.Println("handled", msg.ID)
		stop() // a service runs until it gets a signal
		return nil
	}, inbox.Config{})
	if err != nil {
		log.Fatal(err)
	}

	msg := &handler.Message{ID: "evt_1", Type: "invoice.paid"}
	for range 2 { // delivered twice
		outcome, err := in.Store(ctx, msg)
		if err != nil {
			log.Fatal(err) // a server answers 503, so that the provider sends it again
		}
		fmt.Println(outcome)
	}
	if err := in.Work(ctx); err != nil {
		log.Fatal(err)
	}
	// Output:
	// stored
	// duplicate
	// handled evt_1
}
