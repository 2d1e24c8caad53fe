package repair_test

import (
	"context"
	"fmt"
	"log"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/inbox/repair"
	"github.com/semel-go/semel/internal/testkit/exampledb"
)

// The id of a message names a customer. After the erasure, a copy of that message is still a duplicate.
func ExampleStore_Erase() {
	ctx := context.Background()
	pool, done := exampledb.Open()
	defer done()
	in, err := inbox.New(pool, "mail", func(context.Context, pgx.Tx, *handler.Message) error { return nil }, inbox.Config{})
	if err != nil {
		log.Fatal(err)
	}
	msg := &handler.Message{ID: "welcome:ann@example.com"}
	fmt.Println(in.Process(ctx, msg))

	erased, err := repair.Store{}.Erase(ctx, pool, repair.Erasure{
		Keys: []string{"cus_1"}, Texts: []string{"ann@example.com"}, By: "support", Apply: true,
	})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("complete:", erased.Complete)
	for _, rows := range erased.Blanked {
		fmt.Println(rows.Count, "blanked in", rows.Table)
	}

	fmt.Println(in.Process(ctx, msg))
	// Output:
	// processed <nil>
	// complete: true
	// 1 blanked in processed_messages
	// duplicate <nil>
}
