package main

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/jobs"
	"github.com/semel-go/semel/outbox"
)

// Copy this file: it is the handler of a service that books payments. It has no
// duplicate check, because the inbox deduplicates.

// orderPaidType is the type of the event published for a paid order.
const orderPaidType = "OrderPaid"

// orderPaid is the payload of that event.
type orderPaid struct {
	OrderID string `json:"order_id"`
	Amount  int64  `json:"amount"`
}

// newHandler routes the provider's events. Unknown types go to fallback.
//
// Each event carries a full snapshot of its payment, and events arrive in any
// order. The version guard marks outdated events as superseded, so a refunded
// payment never becomes paid again. It is optional, because the events of -input
// may lack a time or a payment's ID. If your provider always sends both, remove Optional.
func newHandler(schemaName string, events outbox.Writer, expiry jobs.Kind[unpaidOrder], fallback handler.Func) handler.Func {
	newest := dedup.NewStore(schemaName).VersionGuard(dedup.GuardConfig{Kind: "payment", Entity: paymentOf, Version: dedup.ByTime, Optional: true})
	paid := func(ctx context.Context, tx pgx.Tx, e event, msg *handler.Message) error {
		return bookPaid(ctx, tx, events, expiry, e.object(), msg)
	}
	return handler.Mux(map[string]handler.Func{
		"payment_intent.succeeded":      newest(handler.JSON(paid)),
		"payment_intent.payment_failed": newest(handler.JSON(bookDeclined)),
		"charge.refunded":               newest(handler.JSON(bookRefunded)),
		"invoice.created":               trackInvoice("draft"),
		"invoice.updated":               trackInvoice("draft"),
		"invoice.finalized":             trackInvoice("open"),
		"invoice.payment_failed":        trackInvoice("open"),
		"invoice.marked_uncollectible":  trackInvoice("uncollectible"),
		"invoice.voided":                trackInvoice("void"),
		"invoice.payment_succeeded":     trackInvoice("paid"),
		"invoice.paid":                  trackInvoice("paid"),
		malformedType:                   handler.JSON(refuseLine),
	}, fallback)
}

// bookPaid marks the order as paid, credits the customer, cancels the order's
// expiry and writes the event for shipping and invoicing.
func bookPaid(ctx context.Context, tx pgx.Tx, events outbox.Writer, expiry jobs.Kind[unpaidOrder], p payment, msg *handler.Message) error {
	order, err := book(ctx, tx, msg, p, state{paid: p.Amount})
	if err != nil {
		return err
	}
	if order.canExpire {
		if _, err := expiry.Cancel(ctx, tx, unpaidOrder{ID: order.id}); err != nil {
			return err
		}
	}
	payload, err := json.Marshal(orderPaid{OrderID: order.id, Amount: p.Amount})
	if err != nil {
		return err
	}
	return events.Write(ctx, tx, outbox.Event{
		AggregateType: "order", AggregateID: order.id, Version: order.sequence, Type: orderPaidType, Payload: payload, ContentType: "application/json",
	})
}

// bookRefunded books a refund. If the payment has not arrived yet, it books
// that too, and the order is not shipped.
func bookRefunded(ctx context.Context, tx pgx.Tx, e event, msg *handler.Message) error {
	p := e.object()
	_, err := book(ctx, tx, msg, p, state{paid: max(p.Amount, p.AmountRefunded), refunded: p.AmountRefunded})
	return err
}

// bookDeclined records a failed payment. No money moves.
func bookDeclined(ctx context.Context, tx pgx.Tx, e event, msg *handler.Message) error {
	_, err := book(ctx, tx, msg, e.object(), state{declined: 1})
	return err
}

// state is a snapshot of a payment.
type state struct{ paid, refunded, declined int64 }

// bookedOrder is an order after an event.
type bookedOrder struct {
	id       string
	sequence int64

	// canExpire reports that the order was placed through the API.
	canExpire bool
}

// book records the state of a payment and applies the difference to the order
// and the balance.
func book(ctx context.Context, tx pgx.Tx, msg *handler.Message, p payment, now state) (order bookedOrder, err error) {
	if now.declined == 0 && max(now.paid, now.refunded) <= 0 {
		return order, handler.Permanent(fmt.Errorf("book %s: amount must be positive", msg.Type))
	}
	order.id = cmp.Or(p.Metadata.OrderID, p.OrderID, p.PaymentIntent, p.ID, msg.ID)
	account := cmp.Or(p.Customer, "guest")
	// paid and refunded receive the amounts that this event adds to the payment.
	var paid, refunded int64
	if err := tx.QueryRow(ctx, `
		INSERT INTO payments AS p (id, paid, refunded)
		VALUES ($1, $2, $3)
		ON CONFLICT (id) DO UPDATE
		SET was_paid = p.paid, was_refunded = p.refunded,
		    paid = greatest(p.paid, excluded.paid), refunded = greatest(p.refunded, excluded.refunded)
		RETURNING paid - was_paid, refunded - was_refunded`,
		cmp.Or(p.id(), msg.ID), now.paid, now.refunded).Scan(&paid, &refunded); err != nil {
		return order, err
	}
	if err := tx.QueryRow(ctx, `
		INSERT INTO orders AS o (id, account, paid, refunded, declined)
		VALUES ($1, $2, $3, $4, $5)
		ON CONFLICT (id) DO UPDATE
		SET paid = o.paid + excluded.paid, refunded = o.refunded + excluded.refunded, declined = o.declined + excluded.declined,
		    sequence = o.sequence + 1
		RETURNING sequence, cart IS NOT NULL`,
		order.id, account, paid, refunded, now.declined).Scan(&order.sequence, &order.canExpire); err != nil {
		return order, err
	}
	if _, err := tx.Exec(ctx, `
		INSERT INTO accounts AS a (id, balance)
		VALUES ($1, $2)
		ON CONFLICT (id) DO UPDATE
		SET balance = a.balance + excluded.balance`,
		account, paid-refunded); err != nil {
		return order, err
	}
	_, err = tx.Exec(ctx, `INSERT INTO effects (message, type, order_id, account, amount) VALUES ($1, $2, $3, $4, $5)`,
		msg.ID, msg.Type, order.id, account, paid-refunded)
	return order, err
}

// refuseType dead-letters an event of an unknown type immediately. Without a
// fallback, the inbox would keep it for a day for a newer version of the
// service.
func refuseType(_ context.Context, _ pgx.Tx, msg *handler.Message) error {
	return handler.Permanent(fmt.Errorf("unsupported event type %.80s", msg.Type))
}

// event is the part of a provider's event that this service reads. Stripe wraps
// the payment or charge in data.object.
type event struct {
	Data struct {
		Object payment `json:"object"`
	} `json:"data"`
}

type payment struct {
	ID             string `json:"id"`
	PaymentIntent  string `json:"payment_intent"`
	Customer       string `json:"customer"`
	Amount         int64  `json:"amount"`
	AmountRefunded int64  `json:"amount_refunded"`
	OrderID        string `json:"order_id"`
	Metadata       struct {
		OrderID string `json:"order_id"`
	} `json:"metadata"`
}

func (e event) object() payment { return e.Data.Object }

// id returns the payment's ID. For a charge, that is its payment intent.
func (p payment) id() string { return cmp.Or(p.PaymentIntent, p.ID) }

// paymentOf returns the payment ID of a message. It ignores decoding errors,
// which the handler reports.
func paymentOf(msg *handler.Message) []byte {
	var e event
	_ = json.Unmarshal(msg.Payload, &e)
	return []byte(e.object().id())
}
