// Package sqlx shows a handler that writes with sqlx.
package sqlx

import (
	"context"
	"database/sql"

	"github.com/jmoiron/sqlx"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/handler/sqltx"
	"github.com/semel-go/semel/handler/sqlxtx"
	"github.com/semel-go/semel/outbox"
)

type order struct{ ID string }

// Ship returns a handler that stores a shipment and its event.
func Ship(db *sqlx.DB) handler.Func {
	return sqltx.JSON(func(ctx context.Context, tx *sql.Tx, o order, msg *handler.Message) error {
		ctx = sqlxtx.With(ctx, db, tx)
		if _, err := sqlxtx.From(ctx, db).NamedExecContext(ctx, `INSERT INTO shipments (order_id) VALUES (:id)`, o); err != nil {
			return err
		}
		return outbox.WriteSQL(ctx, tx, outbox.Event{AggregateType: "order", AggregateID: o.ID, Type: "order.shipped", Payload: msg.Payload})
	})
}
