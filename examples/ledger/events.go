package main

import (
	"encoding/json"

	"github.com/semel-go/semel/outbox"
)

// Aggregate types and their event types. Events are ordered per aggregate.
const (
	accountKind     = "account"
	entryPostedType = "EntryPosted"

	orderKind        = "order"
	orderChangedType = "OrderStatusChanged"
)

// eventsPerPosting counts one event for each account and one for the order.
const eventsPerPosting = 3

// entryPosted is an account event. It has enough data to build a statement.
type entryPosted struct {
	Account string `json:"account"`
	Amount  int64  `json:"amount"`
	Balance int64  `json:"balance"` // after this entry
	Posting string `json:"posting"`
	Order   string `json:"order"`
}

func (e entryPosted) event(sequence int64) outbox.Event {
	return outbox.Event{
		AggregateType: accountKind, AggregateID: e.Account, Type: entryPostedType, Version: sequence,
		ContentType: "application/json", CorrelationID: e.Order, Payload: encode(e),
	}
}

// orderChanged is an order event.
type orderChanged struct {
	Order  string `json:"order"`
	Status string `json:"status"`
	Amount int64  `json:"amount"`
}

func (e orderChanged) event(sequence int64) outbox.Event {
	return outbox.Event{
		AggregateType: orderKind, AggregateID: e.Order, Type: orderChangedType, Version: sequence,
		ContentType: "application/json", CorrelationID: e.Order, Payload: encode(e),
	}
}

func encode(v any) []byte {
	b, err := json.Marshal(v)
	if err != nil {
		panic(err) // strings and numbers always encode
	}
	return b
}
