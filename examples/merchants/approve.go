package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/outbox"
)

// Copy this file: it writes a change and its event in one transaction, without
// contacting the broker.

var (
	errNoMerchant   = errors.New("no such merchant")
	errStale        = errors.New("the merchant has changed since it was read")
	errAccountTaken = errors.New("the payout account belongs to another merchant")
)

// The aggregate type and event type of an approval.
const (
	merchantType  = "merchant"
	approvedEvent = "merchant.approved"
)

// approved is the payload of approvedEvent.
type approved struct {
	MerchantID string `json:"merchant_id"`
	Name       string `json:"name"`
}

// aggregateID is the ordering key of a merchant's events.
func aggregateID(merchant string) string { return "merchant:" + merchant }

// approvals approves merchants.
type approvals struct {
	pool   *pgxpool.Pool
	events outbox.Writer
	wake   func() // wakes the relays
}

// approve approves a merchant if it still has the sequence number that the
// reviewer saw. If it is already approved, approve changes nothing and returns
// false.
//
// The update locks the merchant's row until the transaction ends, which keeps
// the merchant's events in order.
func (a approvals) approve(ctx context.Context, id string, seen int64) (changed bool, err error) {
	err = pgx.BeginFunc(ctx, a.pool, func(tx pgx.Tx) error {
		var name, iban string
		var sequence int64
		err := tx.QueryRow(ctx, `
			UPDATE merchants
			SET status = 'approved', sequence = sequence + 1
			WHERE id = $1 AND sequence = $2
			RETURNING name, iban, sequence`, id, seen).Scan(&name, &iban, &sequence)
		if err != nil {
			return err
		}
		payload, err := json.Marshal(approved{MerchantID: id, Name: name})
		if err != nil {
			return err
		}
		if err := a.events.Write(ctx, tx, outbox.Event{
			AggregateType: merchantType,
			AggregateID:   aggregateID(id),
			Type:          approvedEvent,
			Version:       sequence,
			Payload:       payload,
			ContentType:   "application/json",
		}); err != nil {
			return err
		}
		// If the account is taken, the status and the event are rolled back.
		_, err = tx.Exec(ctx, `INSERT INTO payout_accounts (iban, merchant_id) VALUES ($1, $2)`, iban, id)
		return err
	})
	var refused *pgconn.PgError
	switch {
	case err == nil:
		a.wake() // after the commit, when the event is visible
		return true, nil
	case errors.Is(err, pgx.ErrNoRows):
		return false, a.explainMismatch(ctx, id)
	case errors.As(err, &refused) && refused.ConstraintName == "payout_accounts_pkey":
		err = errAccountTaken
	}
	return false, fmt.Errorf("approve merchant %q: %w", id, err)
}

// explainMismatch returns the reason why the update matched no row, or nil if
// the merchant is already approved.
func (a approvals) explainMismatch(ctx context.Context, id string) error {
	var status string
	err := a.pool.QueryRow(ctx, `SELECT status FROM merchants WHERE id = $1`, id).Scan(&status)
	switch {
	case errors.Is(err, pgx.ErrNoRows):
		err = errNoMerchant
	case err == nil && status != "approved":
		err = errStale
	}
	if err != nil {
		return fmt.Errorf("approve merchant %q: %w", id, err)
	}
	return nil
}
