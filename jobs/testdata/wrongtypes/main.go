// This program must not compile. Each line that ends in "wrong" has an error, and no other line has one.
package main

import (
	"context"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/jobs"
	"github.com/semel-go/semel/provider"
)

type (
	bill   struct{ Invoice string }
	refund struct{ Invoice string }
)

var (
	bank   = jobs.NewQueue("bank", inbox.Config{})
	charge = jobs.Define(bank, "charge", jobs.Spec[bill]{ID: func(b bill) string { return b.Invoice }})

	// The handler of charge uses charge, and that is no initialisation cycle.
	route = charge.Handle(chargeAgain)
)

func chargeAgain(ctx context.Context, tx pgx.Tx, b bill, _ *handler.Message) error {
	_, err := charge.Add(ctx, tx, b)
	return err
}

func payBack(context.Context, pgx.Tx, refund, *handler.Message) error { return nil }

func main() {
	ctx := context.Background()
	charge.Run(provider.Call[bill, string]{}.At(nil))

	charge.Add(ctx, nil, refund{})                      // wrong
	charge.AddSQL(ctx, nil, refund{})                   // wrong
	charge.Cancel(ctx, nil, refund{})                   // wrong
	charge.Handle(payBack)                              // wrong
	charge.Run(provider.Call[refund, string]{}.At(nil)) // wrong
	charge.Run(provider.Read[refund, string]{}.At(nil)) // wrong
	charge.Run(handler.JSON(chargeAgain))               // wrong
}
