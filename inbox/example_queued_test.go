package inbox_test

import (
	"context"
	"errors"
	"fmt"
	"log"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit/exampledb"
	"github.com/semel-go/semel/outbox"
)

// A queued handler is written for one message. The statements of all messages of a
// transaction travel in one round trip, and an error still belongs to its own message.
func Example_queued() {
	ctx := context.Background()
	pool, done := exampledb.Open()
	defer done()
	if _, err := pool.Exec(ctx, `CREATE TABLE accounts AS SELECT unnest('{ann,bob}'::text[]) AS id, 0 AS balance`); err != nil {
		log.Fatal(err)
	}

	type Deposit struct {
		Account string
		Cents   int64
	}

	credit := handler.QueuedJSON(func(ctx context.Context, b *pgx.Batch, d Deposit, msg *handler.Message) error {
		update := b.Queue(`UPDATE accounts SET balance = balance + $2 WHERE id = $1`, d.Account, d.Cents)
		update.Exec(func(tag pgconn.CommandTag) error { // optional: checks the result
			if tag.RowsAffected() == 0 {
				return handler.Permanent(errors.New("unknown account"))
			}
			return nil
		})
		return outbox.Queue(ctx, b, outbox.Event{
			AggregateType: "account", AggregateID: d.Account, Type: "Credited", Payload: msg.Payload,
		})
	})
	in, err := inbox.New(pool, "ledger", credit, inbox.Config{MaxBatch: 100})
	if err != nil {
		log.Fatal(err)
	}

	poll := []*handler.Message{
		{ID: "evt_1", Key: []byte("ann"), Payload: []byte(`{"Account":"ann","Cents":500}`)},
		{ID: "evt_2", Key: []byte("eve"), Payload: []byte(`{"Account":"eve","Cents":100}`)},
		{ID: "evt_3", Key: []byte("bob"), Payload: []byte(`{"Account":"bob","Cents":250}`)},
	}
	results, err := in.ProcessBatch(ctx, poll)
	if err != nil {
		log.Fatal(err)
	}
	for i, r := range results {
		fmt.Println(poll[i].ID, r.Outcome)
	}
	// Output:
	// evt_1 processed
	// evt_2 dead
	// evt_3 processed
}
