// Package sqlcsql shows a handler that writes with sqlc's code for database/sql.
package sqlcsql

import (
	"context"
	"database/sql"

	"github.com/semel-go/semel/examples/integrations/orm/sqlcsql/store"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/handler/sqltx"
	"github.com/semel-go/semel/outbox"
)

type order struct{ ID string }

// Ship returns a handler that stores a shipment and its event.
func Ship(db *sql.DB) handler.Func {
	return sqltx.JSON(func(ctx context.Context, tx *sql.Tx, o order, msg *handler.Message) error {
		ctx = sqltx.With(ctx, db, tx)
		if _, err := store.New(sqltx.From(ctx, db)).CreateShipment(ctx, o.ID); err != nil {
			return err
		}
		return outbox.WriteSQL(ctx, tx, outbox.Event{AggregateType: "order", AggregateID: o.ID, Type: "order.shipped", Payload: msg.Payload})
	})
}
