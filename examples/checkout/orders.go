package main

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/jobs"
	"github.com/semel-go/semel/outbox"
)

type order struct {
	ID    string `json:"id"`
	Cents int64  `json:"cents,omitempty"`
	Card  string `json:"card,omitempty"` // the provider's token, never a card number
}

// Validate keeps an invalid order away from the table and from the provider.
func (o order) Validate() error {
	if o.Cents <= 0 || o.Card == "" {
		return errors.New("an order needs cents and a card")
	}
	return nil
}

// unpaidOrder is the payload of the job that expires an order.
type unpaidOrder struct {
	ID string `json:"id"`
}

var (
	expiries = jobs.NewQueue("expiry", inbox.Config{})
	expiry   = jobs.Define(expiries, "expire", jobs.Spec[unpaidOrder]{ID: func(o unpaidOrder) string { return o.ID }})
)

// placeOrder commits the order, its expiry job, its event and the response together.
func placeOrder(w http.ResponseWriter, r *http.Request, tx pgx.Tx) error {
	var o order
	if json.NewDecoder(r.Body).Decode(&o) != nil || o.Validate() != nil {
		http.Error(w, "invalid order", http.StatusBadRequest)
		return errors.New("invalid order") // an error leaves the key free
	}
	o.ID = rand.Text()
	ctx := r.Context()
	if _, err := tx.Exec(ctx, `INSERT INTO orders (id, cents) VALUES ($1, $2)`, o.ID, o.Cents); err != nil {
		return err
	}
	if _, err := expiry.After(30*time.Minute).Add(ctx, tx, unpaidOrder{ID: o.ID}); err != nil {
		return err
	}
	w.Header().Set("Location", "/orders/"+o.ID)
	w.WriteHeader(http.StatusCreated)
	return writeEvent(ctx, tx, "order.placed", o)
}

func writeEvent(ctx context.Context, tx pgx.Tx, eventType string, o order) error {
	payload, err := json.Marshal(o)
	if err != nil {
		return err
	}
	return outbox.Write(ctx, tx, outbox.Event{AggregateType: "order", AggregateID: o.ID, Type: eventType, Payload: payload})
}

// move changes an order's state and writes the event. An order in another state stays as it is.
func move(ctx context.Context, tx pgx.Tx, id, from, to string) error {
	tag, err := tx.Exec(ctx, `UPDATE orders SET state = $3 WHERE id = $1 AND state = $2`, id, from, to)
	if err != nil || tag.RowsAffected() == 0 {
		return err
	}
	return writeEvent(ctx, tx, "order."+to, order{ID: id})
}

func expireOrder(ctx context.Context, tx pgx.Tx, o unpaidOrder, _ *handler.Message) error {
	return move(ctx, tx, o.ID, "unpaid", "expired")
}

type chargeEvent struct {
	Data struct{ Order string }
}

func markPaid(ctx context.Context, tx pgx.Tx, e chargeEvent, _ *handler.Message) error {
	var state string
	err := tx.QueryRow(ctx, `SELECT state FROM orders WHERE id = $1 FOR UPDATE`, e.Data.Order).Scan(&state)
	if err != nil {
		return fmt.Errorf("find the order: %w", err)
	}
	if state == "expired" {
		return move(ctx, tx, e.Data.Order, "expired", "refund_due")
	}
	return move(ctx, tx, e.Data.Order, "unpaid", "paid")
}
