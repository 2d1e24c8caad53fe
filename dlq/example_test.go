package dlq_test

import (
	"context"
	"fmt"
	"log"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/internal/testkit/exampledb"
)

// This example lists and loads dead letters, like semel dlq list and semel dlq
// show.
func Example() {
	ctx := context.Background()
	pool, done := exampledb.Open()
	defer done()
	addLetter(ctx, pool) // as a consumer does

	var store dlq.Store // of the default schema
	letters, err := store.List(ctx, pool, dlq.Filter{Consumer: "shipping", State: dlq.Open})
	if err != nil {
		log.Fatal(err)
	}
	for _, l := range letters {
		fmt.Println(l.Consumer, l.Message.ID, l.Message.Type, l.Reason, "after", l.Attempts, "attempts")
		whole, err := store.Load(ctx, pool, l.ID) // a list has no payloads
		if err != nil {
			log.Fatal(err)
		}
		fmt.Println(string(whole.Message.Payload))
		for _, text := range whole.Errors {
			fmt.Println(text)
		}
	}
	// Output:
	// shipping evt_1 order.paid exhausted after 3 attempts
	// {"id": 42}
	// ship order 42: no such warehouse
	// no such warehouse
}
