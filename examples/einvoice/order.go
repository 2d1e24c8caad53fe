package main

import (
	"encoding/json"
	"fmt"
	"regexp"

	"github.com/semel-go/semel/outbox"
)

// Event types shared by all services.
const (
	orderConfirmed = "OrderConfirmed"
	paymentFailed  = "PaymentFailed"
	orderCancelled = "OrderCancelled"
)

// order is a row of the ERP and the payload of its events.
type order struct {
	ID        string `json:"id"`
	Customer  string `json:"customer"`
	TaxNumber string `json:"tax_number"`
	Amount    int    `json:"amount"` // cents
	Card      string `json:"card,omitempty"`
}

// idPattern restricts order IDs, which become part of invoice numbers.
var idPattern = regexp.MustCompile(`^[0-9A-Za-z._-]{1,64}$`)

// declined is a card that the bank refuses.
const declined = "declined"

// event returns an event for the order, with the order ID as correlation ID.
func (o order) event(aggregate, kind string) (outbox.Event, error) {
	payload, err := json.Marshal(o)
	return outbox.Event{
		AggregateType: aggregate,
		AggregateID:   o.ID,
		Type:          kind,
		CorrelationID: o.ID,
		Payload:       payload,
		ContentType:   "application/json",
	}, err
}

// invoice returns the order's invoice. A sent invoice cannot be withdrawn, so
// creditNote reverses it. The ERP assigns both numbers.
func (o order) invoice() document    { return o.document("INV-", o.Amount) }
func (o order) creditNote() document { return o.document("CN-", -o.Amount) }

func (o order) document(prefix string, amount int) document {
	return document{Number: prefix + o.ID, TaxNumber: o.TaxNumber, Amount: amount}
}

func (o order) check() error {
	switch {
	case !idPattern.MatchString(o.ID):
		return fmt.Errorf("id is %.70q, it must have 1 to 64 letters, digits and .-_ only", o.ID)
	case o.Amount <= 0:
		return fmt.Errorf("order %q has amount %d, it must be positive", o.ID, o.Amount)
	}
	return nil
}
