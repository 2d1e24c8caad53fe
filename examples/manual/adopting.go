package manual

import (
	"context"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
)

// Delivery stands for a message of your broker's client.
type Delivery struct {
	ID, Type  string
	Body      []byte
	Ack, Nack func()
}

// Loop passes each delivery to the consumer.
func Loop(ctx context.Context, in *inbox.Inbox, deliveries <-chan Delivery) {
	for d := range deliveries {
		_, err := in.Process(ctx, &handler.Message{ID: d.ID, Type: d.Type, Payload: d.Body})
		if err != nil {
			d.Nack() // the broker must deliver it again
			continue
		}
		d.Ack()
	}
}
