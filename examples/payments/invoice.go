package main

import (
	"cmp"
	"context"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/handler"
)

// invoiceEvent is the part of an invoice event that this service reads.
type invoiceEvent struct {
	Data struct {
		Object struct {
			ID     string `json:"id"`
			Status string `json:"status"`
		} `json:"object"`
	} `json:"data"`
}

// trackInvoice returns a handler that records the status of the provider's invoice.
// It uses implied if the event states no status.
//
// Stripe's times are whole seconds, so they cannot order invoice.finalized and
// invoice.paid. An invoice never returns to an earlier status, so the rank decides.
func trackInvoice(implied string) handler.Func {
	ranked := []string{"draft", "open", "uncollectible", "void", "paid"}
	return handler.JSON(func(ctx context.Context, tx pgx.Tx, e invoiceEvent, msg *handler.Message) error {
		status := cmp.Or(e.Data.Object.Status, implied)
		if _, err := tx.Exec(ctx, `
			INSERT INTO provider_invoices AS i (id, status, rank)
			VALUES ($1, $2, $3)
			ON CONFLICT (id) DO UPDATE
			SET status = excluded.status, rank = excluded.rank
			WHERE i.rank < excluded.rank`,
			cmp.Or(e.Data.Object.ID, msg.ID), status, slices.Index(ranked, status)); err != nil {
			return err
		}
		return recordOnly(ctx, tx, msg)
	})
}
