package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/provider"
)

// Copy this file: it makes an external call take effect once, even if the
// response is lost or the process crashes.

// document is an invoice or a credit note.
type document struct {
	Number    string `json:"number"`
	TaxNumber string `json:"tax_number,omitempty"`
	Amount    int    `json:"amount"` // cents
}

// Validate keeps an incomplete document from reaching the provider.
func (d document) Validate() error {
	if d.Number == "" || d.Amount == 0 {
		return errors.New("a document needs a number and an amount")
	}
	return nil
}

// sendDocument returns the handler that creates a document at one provider. The call
// holds no connection, and the ledger records it and its result.
func sendDocument(api api) handler.Func {
	return provider.Call[document, receipt]{
		Send: api.create,
		// A provider with keys is asked too: its refusal of a repeat says nothing about
		// the attempt before it.
		WasItDone: api.find,
		Then:      markSent,
	}.At(api.provider).Func()
}

// markSent records the provider's document ID in the message's transaction.
func markSent(ctx context.Context, tx pgx.Tx, d document, made receipt, _ *handler.Message) error {
	tag, err := tx.Exec(ctx, `
		UPDATE invoice_requests
		SET status = 'SENT', provider_id = $2
		WHERE number = $1 AND status = 'PENDING'`, d.Number, made.ID)
	if err == nil && tag.RowsAffected() != 1 {
		err = handler.Permanent(fmt.Errorf("mark document %q as sent: %w", d.Number, errNotRequested))
	}
	return err
}

var errNotRequested = errors.New("not requested, or already marked")
