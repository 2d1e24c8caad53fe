package main

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
)

// documentType is the type of the messages that senders handle.
const documentType = "document.requested"

// adapter maps orders to documents. It makes no external calls, so an
// unavailable provider does not block the ERP's events.
type adapter struct {
	senderOf func(order) *inbox.Inbox
}

// request returns a handler that requests a document for an order. The request,
// the sender's message and the event's claim share one transaction. The message
// key is the order ID, so a credit note never overtakes its invoice.
func (a adapter) request(documentOf func(order) document) handler.Func {
	return handler.JSON(func(ctx context.Context, tx pgx.Tx, o order, msg *handler.Message) error {
		d := documentOf(o)
		payload, err := json.Marshal(d)
		if err != nil {
			return err
		}
		if _, err := tx.Exec(ctx, `INSERT INTO invoice_requests (order_id, number, payload) VALUES ($1, $2, $3)`, o.ID, d.Number, payload); err != nil {
			return err
		}
		outcome, err := a.senderOf(o).StoreTx(ctx, tx, &handler.Message{
			ID:            d.Number,
			Type:          documentType,
			Key:           []byte(o.ID),
			CorrelationID: msg.CorrelationID,
			CausationID:   msg.ID,
			Payload:       payload,
		})
		if err == nil && outcome != handler.Stored {
			return handler.Permanent(fmt.Errorf("request document %q: already requested (%s)", d.Number, outcome))
		}
		return err
	})
}
