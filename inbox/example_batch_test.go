package inbox_test

import (
	"context"
	"fmt"
	"log"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit/exampledb"
)

// settlePoll holds the messages through an outage or a pause, and fails only when ctx ends.
// It never returns a message, because a broker may drop one that returns too often.
func settlePoll(ctx context.Context, in *inbox.Inbox, poll []*handler.Message) ([]inbox.Result, error) {
	for {
		results, err := in.ProcessBatch(ctx, poll) // in a repeat, the settled messages are duplicates
		if err == nil {
			return results, nil
		}
		log.Print(err)
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-time.After(time.Second):
		}
	}
}

// ProcessBatch handles one poll of your own consumer. With [handler.Batch], one statement
// writes the effects of all new messages.
func ExampleInbox_ProcessBatch() {
	ctx := context.Background()
	pool, done := exampledb.Open()
	defer done()
	if _, err := pool.Exec(ctx, `CREATE TABLE page_views (path text NOT NULL)`); err != nil {
		log.Fatal(err)
	}

	record := handler.Batch(func(ctx context.Context, tx pgx.Tx, msgs []*handler.Message) error {
		paths := make([]string, len(msgs))
		for i, msg := range msgs {
			paths[i] = string(msg.Payload)
		}
		_, err := tx.Exec(ctx, `INSERT INTO page_views SELECT unnest($1::text[])`, paths)
		return err
	})
	in, err := inbox.New(pool, "analytics", record, inbox.Config{MaxBatch: 100})
	if err != nil {
		log.Fatal(err)
	}

	poll := []*handler.Message{
		{ID: "evt_1", Key: []byte("ann"), Payload: []byte("/pricing")},
		{ID: "evt_2", Key: []byte("bob"), Payload: []byte("/docs")},
		{ID: "evt_1", Key: []byte("ann"), Payload: []byte("/pricing")},
	}
	results, err := settlePoll(ctx, in, poll)
	if err != nil {
		return // a shutdown: close your client, and the broker takes the messages back
	}
	for i, r := range results {
		fmt.Println("ack", poll[i].ID, r.Outcome)
	}
	// Output:
	// ack evt_1 processed
	// ack evt_2 processed
	// ack evt_1 duplicate
}
