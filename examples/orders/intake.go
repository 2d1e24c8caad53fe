package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/examples/edifact"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/outbox"
)

// Copy this file: it is the handler for interchanges. It has no duplicate
// check, because the inbox deduplicates.

// The aggregate type and event type of a received order.
const (
	orderAggregate    = "Order"
	orderReceivedType = "OrderReceived"
)

// orderReceived is the payload of that event.
type orderReceived struct {
	OrderID  string `json:"order_id"`
	Partner  string `json:"partner"`
	Number   string `json:"number"`
	Currency string `json:"currency"`
	Total    string `json:"total"`
	Lines    int    `json:"lines"`
}

// intake turns interchanges into orders and events.
type intake struct {
	parser edifact.Parser
	events outbox.Writer
}

// interchangeID builds the message ID from sender, recipient and control
// reference. A resent interchange is a duplicate. Different content with the
// same reference is a mismatch and becomes a dead letter.
func interchangeID(msg *handler.Message) (string, error) {
	in, err := edifact.ParseHeader(msg.Payload)
	if err != nil {
		return "", err
	}
	return url.PathEscape(in.Sender) + "/" + url.PathEscape(in.Recipient) + "/" + url.PathEscape(in.ControlRef), nil
}

// receive stores an interchange atomically. The orders, their events and the
// claim share one transaction.
func (i intake) receive(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
	in, orders, err := i.read(msg.Payload)
	if err != nil {
		return handler.Permanent(fmt.Errorf("%w: %w", handler.ErrUndecodable, err))
	}
	var partner string
	err = tx.QueryRow(ctx, `SELECT name FROM partners WHERE id = $1`, in.Sender).Scan(&partner)
	if errors.Is(err, pgx.ErrNoRows) {
		return handler.Permanent(in.Header.Errorf(2, "%q is not a partner: add the partner and replay this message, or discard it", in.Sender))
	}
	if err != nil {
		return err
	}
	id, err := interchangeID(msg)
	if err != nil {
		return err
	}
	for _, o := range orders {
		if err := i.store(ctx, tx, id, in.Sender, o); err != nil {
			return err
		}
	}
	warnings := []string{}
	for _, w := range in.Warnings {
		warnings = append(warnings, w.Error())
	}
	_, err = tx.Exec(ctx, `INSERT INTO interchanges (id, partner, orders, warnings) VALUES ($1, $2, $3, $4)`, id, partner, len(orders), warnings)
	return err
}

// read reads an interchange and its orders.
func (i intake) read(data []byte) (*edifact.Interchange, []order, error) {
	in, err := i.parser.Parse(data)
	if err != nil {
		return nil, nil, err
	}
	var orders []order
	var errs []error
	for _, m := range in.Messages {
		o, err := readOrder(in.Sender, m)
		if err == nil && slices.ContainsFunc(orders, func(other order) bool { return other.ID == o.ID }) {
			err = m.Header.Errorf(0, "order %q is in the interchange twice", o.Number)
		}
		orders, errs = append(orders, o), append(errs, err)
	}
	// Lock orders in ID order to prevent deadlocks between interchanges.
	slices.SortFunc(orders, func(a, b order) int { return strings.Compare(a.ID, b.ID) })
	return in, orders, errors.Join(errs...)
}

// store writes an order and its event.
func (i intake) store(ctx context.Context, tx pgx.Tx, interchange, partner string, o order) error {
	// The same order may be in two interchanges at once: one of them waits here.
	if err := outbox.Lock(ctx, tx, orderAggregate, o.ID); err != nil {
		return err
	}
	total := o.Total.FloatString(2)
	tag, err := tx.Exec(ctx, `
		INSERT INTO orders (id, partner, number, currency, total, raw, interchange_id)
		SELECT $1, $2, $3, $4, $5::numeric, $6, $7
		WHERE NOT EXISTS (SELECT FROM orders WHERE id = $1)`,
		o.ID, partner, o.Number, o.Currency, total, o.Raw, interchange)
	if err != nil {
		return err
	}
	if tag.RowsAffected() == 0 {
		return handler.Permanent(fmt.Errorf("order %q was received before, in another interchange", o.ID))
	}
	payload, err := json.Marshal(orderReceived{o.ID, partner, o.Number, o.Currency, total, o.Lines})
	if err != nil {
		return err
	}
	return i.events.Write(ctx, tx, outbox.Event{
		AggregateType: orderAggregate, AggregateID: o.ID, Version: 1, Type: orderReceivedType,
		Payload: payload, ContentType: "application/json",
	})
}
