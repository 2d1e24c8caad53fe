package after

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/handler/sqltx"
	"github.com/semel-go/semel/outbox"
)

// Handler passes the transaction of each message to the repository, in the context.
func Handler(accounts Accounts) handler.Func {
	return sqltx.Func(func(ctx context.Context, tx *sql.Tx, msg *handler.Message) error {
		return handle(sqltx.With(ctx, accounts.DB, tx), accounts, tx, msg.Payload)
	})
}

// handle books a transfer, and announces it on the topic "booked".
func handle(ctx context.Context, accounts Accounts, tx *sql.Tx, payload []byte) error {
	var t Transfer
	if err := json.Unmarshal(payload, &t); err != nil {
		return handler.Permanent(err)
	}
	err := accounts.Move(ctx, t)
	switch {
	case errors.Is(err, ErrInsufficientFunds):
		return accounts.Refuse(ctx, t) // nil, so that the row commits
	case errors.Is(err, ErrUnknownAccount):
		return handler.Permanent(err)
	case err != nil:
		return err
	}
	return outbox.WriteSQL(ctx, tx, outbox.Event{AggregateType: "booked", AggregateID: t.From, Type: "transfer.booked", Payload: payload})
}
