// Package shipping shows a handler that writes through a repository for database/sql.
package shipping

import (
	"context"
	"database/sql"

	"github.com/semel-go/semel/examples/adopting/dbtx"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/handler/sqltx"
	"github.com/semel-go/semel/outbox"
)

// Shipments is a repository for both handlers and HTTP code.
type Shipments struct{ DB *sql.DB }

// Replace gives an order a new shipment.
func (s Shipments) Replace(ctx context.Context, orderID string) error {
	return dbtx.Run(ctx, s.DB, func(ctx context.Context) error { // was BeginTx, Rollback and Commit
		q := dbtx.From(ctx, s.DB) // was tx, or s.DB
		if _, err := q.ExecContext(ctx, `DELETE FROM shipments WHERE order_id = $1`, orderID); err != nil {
			return err
		}
		_, err := q.ExecContext(ctx, `INSERT INTO shipments (order_id) VALUES ($1)`, orderID)
		return err
	})
}

type order struct{ ID string }

// Ship returns a handler that stores a shipment and its event.
func Ship(shipments Shipments) handler.Func {
	return sqltx.JSON(func(ctx context.Context, tx *sql.Tx, o order, _ *handler.Message) error {
		ctx = dbtx.With(ctx, tx)
		if err := shipments.Replace(ctx, o.ID); err != nil {
			return err
		}
		return outbox.WriteSQL(ctx, tx, outbox.Event{AggregateType: "order", AggregateID: o.ID, Type: "order.shipped"})
	})
}
