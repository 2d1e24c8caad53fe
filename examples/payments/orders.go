package main

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/jobs"
)

// Copy this file: it places an order once, however often a client repeats its
// request, and expires the order unless it is paid in time.

const (
	// payWithin is short so that the example ends soon. A shop might wait 30 minutes.
	payWithin = 2 * time.Second

	// accountHeader is set by a gateway that has authenticated the client.
	accountHeader = "X-Account"
)

// unpaidOrder is the payload of the job that expires an order.
type unpaidOrder struct {
	ID string `json:"id"`
}

// newExpiry returns the kind of job that expires an order, and the consumer that runs such jobs.
// They are no package variables, because the schema in config is known only at the start.
func newExpiry(config inbox.Config) (jobs.Kind[unpaidOrder], semel.Consumer) {
	queue := jobs.NewQueue("expiry", config)
	expiry := jobs.Define(queue, "expire", jobs.Spec[unpaidOrder]{ID: func(o unpaidOrder) string { return o.ID }})
	return expiry, queue.Consumer(expiry.Handle(expireOrder))
}

// accountOf returns the account of a request. Each account has its own idempotency keys.
func accountOf(r *http.Request) string { return r.Header.Get(accountHeader) }

// orderRequest is the body of POST /orders.
type orderRequest struct {
	Cart string `json:"cart"`
}

// placedOrder is the body of its response.
type placedOrder struct {
	ID string `json:"id"`
}

// placeOrder returns the handler of POST /orders. It has no check for repeats: the
// order, its expiry job and the response commit together, and a repeat gets that response.
func placeOrder(expiry jobs.Kind[unpaidOrder]) func(http.ResponseWriter, *http.Request, pgx.Tx) error {
	return func(w http.ResponseWriter, r *http.Request, tx pgx.Tx) error {
		var request orderRequest
		if err := json.NewDecoder(r.Body).Decode(&request); err != nil || request.Cart == "" {
			http.Error(w, `the body must be {"cart": "..."}`, http.StatusBadRequest)
			return errors.New("invalid order") // nothing is kept, so the client may correct its request
		}
		var id string
		if err := tx.QueryRow(r.Context(), `
			INSERT INTO orders (id, account, cart)
			VALUES ('ord_' || gen_random_uuid(), $1, $2)
			RETURNING id`,
			accountOf(r), request.Cart).Scan(&id); err != nil {
			return err
		}
		if _, err := expiry.After(payWithin).Add(r.Context(), tx, unpaidOrder{ID: id}); err != nil {
			return err
		}
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(http.StatusCreated)
		return json.NewEncoder(w).Encode(placedOrder{ID: id})
	}
}

// expireOrder handles the expiry job of an order. A payment cannot cancel a job that is
// already due, so the UPDATE checks under the row's lock that the order is still unpaid.
func expireOrder(ctx context.Context, tx pgx.Tx, o unpaidOrder, _ *handler.Message) error {
	_, err := tx.Exec(ctx, `UPDATE orders SET expiries = expiries + 1 WHERE id = $1 AND paid = 0`, o.ID)
	return err
}
