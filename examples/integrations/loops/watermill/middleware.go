// Package watermill replaces Watermill's Deduplicator middleware with Semel.
package watermill

import (
	"context"
	"errors"

	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
)

// Middleware deduplicates by UUID. Add it to one handler, not to the router. When the
// handler starts, open must create its inbox and start Inbox.Work. Remove InstantAck and
// PoisonQueue: both acknowledge unsettled messages. The handler must not call Ack or Nack.
func Middleware(open func(handler.Func) *inbox.Inbox) message.HandlerMiddleware {
	return func(next message.HandlerFunc) message.HandlerFunc {
		in := open(adapt(next))
		return func(m *message.Message) ([]*message.Message, error) {
			msg := &handler.Message{ID: m.UUID, Payload: m.Payload}
			for name, value := range m.Metadata {
				msg.Headers = append(msg.Headers, handler.Header{Name: name, Value: []byte(value)})
			}
			_, err := in.Process(m.Context(), msg)
			return nil, err // the router calls Ack for nil, and otherwise Nack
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
