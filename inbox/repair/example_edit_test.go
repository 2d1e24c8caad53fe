package repair_test

import (
	"context"
	"fmt"
	"log"
	"sync"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/inbox/repair"
	"github.com/semel-go/semel/internal/testkit/exampledb"
)

// A producer has sent a number as a string. An operator corrects the payload,
// and the consumer handles the message. The original payload stays on record.
func ExampleStore_Edit() {
	ctx, cancel := context.WithCancel(context.Background())
	pool, done := exampledb.Open()
	defer done()
	type payment struct{ Order int64 }
	markPaid := handler.JSON(func(ctx context.Context, tx pgx.Tx, p payment, _ *handler.Message) error {
		tag, err := tx.Exec(ctx, `UPDATE orders SET status = 'PAID' WHERE id = $1`, p.Order)
		if err == nil && tag.RowsAffected() == 0 {
			return fmt.Errorf("there is no order %d", p.Order)
		}
		return err
	})
	in, err := inbox.New(pool, "payments", markPaid, inbox.Config{})
	if err != nil {
		log.Fatal(err)
	}
	if _, err := in.Process(ctx, &handler.Message{ID: "evt_1", Payload: []byte(`{"order": "42"}`)}); err != nil {
		log.Fatal(err)
	}

	letters, err := dlq.Store{}.List(ctx, pool, dlq.Filter{Consumer: "payments", State: dlq.Open})
	if err != nil {
		log.Fatal(err)
	}
	letter := letters[0]
	fmt.Println(letter.Message.ID, "is", letter.Reason)

	var store repair.Store // of the default schema
	if err := store.Edit(ctx, pool, letter.ID, []byte(`{"order": 42}`), "ann"); err != nil {
		log.Fatal(err)
	}

	// Edit only queues the replay. The consumer handles it, usually in another process.
	var consumer sync.WaitGroup
	consumer.Go(func() {
		if err := in.Work(ctx); err != nil {
			log.Fatal(err)
		}
	})
	defer consumer.Wait()
	defer cancel()
	exampledb.Await(pool, 42, "PAID")
	fmt.Println("order 42 is", exampledb.Status(pool, 42))

	edits, err := store.Edits(ctx, pool, letter.ID)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Printf("%s replaced %s\n", edits[0].By, edits[0].Before)
	// Output:
	// evt_1 is undecodable
	// order 42 is PAID
	// ann replaced {"order": "42"}
}
