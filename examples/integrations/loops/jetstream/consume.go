// Package jetstream calls Semel from a NATS JetStream consumer.
package jetstream

import (
	"context"
	"log"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
)

// Handler returns the callback for Consumer.Consume. The consumer needs
// AckExplicitPolicy and unlimited MaxDeliver, which are the defaults. Later messages
// overtake an unsettled one, unless MaxAckPending is 1.
func Handler(ctx context.Context, in *inbox.Inbox) jetstream.MessageHandler {
	return func(m jetstream.Msg) {
		_, err := in.Process(ctx, message(m))
		if err == nil {
			err = m.Ack()
		} else {
			log.Print(err)
			err = m.NakWithDelay(time.Second) // Nak would redeliver at once
		}
		if err != nil {
			log.Print(err) // the server redelivers after AckWait
		}
	}
}

func message(m jetstream.Msg) *handler.Message {
	msg := &handler.Message{ID: m.Headers().Get(jetstream.MsgIDHeader), Payload: m.Data(), Origin: handler.Origin{Transport: "nats", Topic: m.Subject()}}
	if meta, err := m.Metadata(); err == nil {
		msg.Origin.Time, msg.Origin.Redelivered = meta.Timestamp, meta.NumDelivered > 1
	}
	for name, values := range m.Headers() {
		for _, value := range values {
			msg.Headers = append(msg.Headers, handler.Header{Name: name, Value: []byte(value)})
		}
	}
	msg.ReadHeaders()
	return msg
}
