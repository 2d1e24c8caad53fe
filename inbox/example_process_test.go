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

// arrival represents a message from any broker client.
type arrival struct {
	ID, Type string
	Body     []byte
	Ack      func()
}

// settleArrival holds a message through an outage or a pause, and fails only when ctx ends.
// It never returns the message, because a broker may drop one that returns too often.
func settleArrival(ctx context.Context, in *inbox.Inbox, a arrival) error {
	for {
		_, err := in.Process(ctx, &handler.Message{ID: a.ID, Type: a.Type, Payload: a.Body})
		if err == nil {
			a.Ack() // its outcome is committed
			return nil
		}
		log.Print(err)
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(time.Second):
		}
	}
}

// Process works in your own consumer loop, without Semel's transports.
func ExampleInbox_Process() {
	ctx := context.Background()
	pool, done := exampledb.Open()
	defer done()
	in, err := inbox.New(pool, "shipping", func(_ context.Context, _ pgx.Tx, msg *handler.Message) error {
		fmt.Println("ship", string(msg.Payload))
		return nil
	}, inbox.Config{})
	if err != nil {
		log.Fatal(err)
	}

	a := arrival{ID: "evt_1", Type: "order.paid", Body: []byte("order 42"), Ack: func() { fmt.Println("ack evt_1") }}
	for range 2 { // delivered twice
		if err := settleArrival(ctx, in, a); err != nil {
			return // a shutdown: close your client, and the broker takes the message back
		}
	}
	// Output:
	// ship order 42
	// ack evt_1
	// ack evt_1
}
