// Package shipping shows a handler that writes through a repository for database/sql.
package shipping

import (
	"context"
	"database/sql"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/handler/sqltx"
	"github.com/semel-go/semel/outbox"
)

// Shipments is a repository for both handlers and HTTP code.
type Shipments struct{ DB *sql.DB }

// Add stores a shipment.
func (s Shipments) Add(ctx context.Context, orderID string) error {
	_, err := sqltx.From(ctx, s.DB).ExecContext(ctx, `INSERT INTO shipments (order_id) VALUES ($1)`, orderID) // was s.DB
	return err
}

// Replace gives an order a new shipment.
func (s Shipments) Replace(ctx context.Context, orderID string) error {
	return sqltx.Run(ctx, s.DB, nil, func(ctx context.Context, tx *sql.Tx) error { // was BeginTx, Rollback and Commit
		if _, err := tx.ExecContext(ctx, `DELETE FROM shipments WHERE order_id = $1`, orderID); err != nil {
			return err
		}
		return s.Add(ctx, orderID)
	})
}

type order struct{ ID string }

// Ship returns a handler that stores a shipment and its event.
func Ship(shipments Shipments) handler.Func {
	return sqltx.JSON(func(ctx context.Context, tx *sql.Tx, o order, msg *handler.Message) error {
		ctx = sqltx.With(ctx, shipments.DB, tx)
		if err := shipments.Replace(ctx, o.ID); err != nil {
			return err
		}
		return outbox.WriteSQL(ctx, tx, outbox.Event{AggregateType: "order", AggregateID: o.ID, Type: "order.shipped", Payload: msg.Payload})
	})
}
