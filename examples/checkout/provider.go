package main

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/provider"
)

// newBank describes the payment provider. Take these values from your provider's documentation.
func newBank(pool *pgxpool.Pool, s settings) (*provider.Provider, error) {
	return provider.New(pool, provider.Config{
		URL:       s.providerURL,
		Header:    http.Header{"Authorization": {"Bearer " + s.providerKey}},
		KeyHeader: "Idempotency-Key",
		Calls:     calls.Options{KeyTTL: time.Hour},
	})
}

// charge has the fields of the provider's response that the shop needs.
type charge struct {
	Status string `json:"status"`
}

// Declined lets a response with the status 402 reach recordCharge as a result.
func (c charge) Declined() bool { return c.Status == "declined" }

// chargeCard returns the call that charges the card of an order, unless the order has expired meanwhile.
func chargeCard(pool *pgxpool.Pool) provider.Call[order, charge] {
	return provider.Call[order, charge]{
		If: func(ctx context.Context, o order) (isUnpaid bool, err error) {
			err = pool.QueryRow(ctx, `SELECT state = 'unpaid' FROM orders WHERE id = $1`, o.ID).Scan(&isUnpaid)
			return isUnpaid, err
		},
		Request: func(o order) provider.Request {
			form := url.Values{"order": {o.ID}, "cents": {fmt.Sprint(o.Cents)}, "card": {o.Card}}
			return provider.Request{Path: "/charges", Body: form}
		},
		Declines: []int{http.StatusPaymentRequired},
		Then:     recordCharge,
	}
}

// recordCharge gets the provider's response, in the message's transaction.
func recordCharge(ctx context.Context, tx pgx.Tx, o order, c charge, _ *handler.Message) error {
	if c.Declined() {
		return move(ctx, tx, o.ID, "unpaid", "declined")
	}
	return nil // a webhook will report the payment
}
