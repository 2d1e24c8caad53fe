// Package watermill replaces Watermill's Deduplicator middleware with Semel.
package watermill

import (
	"context"
	"errors"
	"log"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
)

// Middleware deduplicates by UUID. Add it to one handler, not to the router. When the
// handler starts, open must create its inbox, wait for Inbox.Ready, and start Inbox.Work.
//
// Remove InstantAck and PoisonQueue, which acknowledge unsettled messages, and Timeout, which returns them.
// The handler must not call Ack or Nack. On RabbitMQ, the subscriber needs [Marshaler].
func Middleware(open func(handler.Func) *inbox.Inbox) message.HandlerMiddleware {
	return func(next message.HandlerFunc) message.HandlerFunc {
		in := open(adapt(next))
		return func(m *message.Message) ([]*message.Message, error) {
			msg := &handler.Message{ID: m.UUID, Payload: m.Payload}
			for name, value := range m.Metadata {
				msg.Headers = append(msg.Headers, handler.Header{Name: name, Value: []byte(value)})
			}
			return nil, settle(m.Context(), in, msg) // the router calls Ack for nil, and otherwise Nack
		}
	}
}

// settle retries in place until ctx ends, because a broker may drop a message that returns too often.
func settle(ctx context.Context, in *inbox.Inbox, msg *handler.Message) error {
	for {
		_, err := in.Process(ctx, msg)
		if err == nil {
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

// adapt rebuilds the message, because later retries and replays have no delivery.
func adapt(next message.HandlerFunc) handler.Func {
	return func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		m := message.NewMessageWithContext(context.WithValue(ctx, txKey{}, tx), msg.ID, msg.Payload)
		for _, h := range msg.Headers {
			m.Metadata.Set(h.Name, string(h.Value))
		}
		produced, err := next(m)
		if err == nil && len(produced) > 0 { // a crash after the commit would lose them
			return handler.Permanent(errors.New("the handler returned messages: write them with outbox.Write"))
		}
		return err
	}
}

type txKey struct{}

// Tx returns the transaction for the handler's writes. It panics outside [Middleware].
func Tx(m *message.Message) pgx.Tx { return m.Context().Value(txKey{}).(pgx.Tx) }
