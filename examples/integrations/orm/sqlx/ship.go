// Package sqlx shows a handler that writes with sqlx.
package sqlx

import (
	"context"
	"database/sql"

	"github.com/jmoiron/sqlx"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/handler/sqltx"
	"github.com/semel-go/semel/outbox"
)

type order struct{ ID string }

type shipment struct {
	ID      int64  `db:"id"`
	OrderID string `db:"order_id"`
}

// Ship returns a handler that stores a shipment and its event.
func Ship(db *sqlx.DB) handler.Func {
	return sqltx.JSON(func(ctx context.Context, tx *sql.Tx, o order, _ *handler.Message) error {
		// This sqlx.Tx has no driver name, so its named queries and Rebind
		// produce "?" instead of "$1". Let db bind them.
		txx := &sqlx.Tx{Tx: tx, Mapper: db.Mapper}
		s := shipment{OrderID: o.ID}
		query, args, err := db.BindNamed(`INSERT INTO shipments (order_id) VALUES (:order_id) RETURNING id`, s)
		if err != nil {
			return err
		}
		if err := txx.GetContext(ctx, &s, query, args...); err != nil {
			return err
		}
		return outbox.WriteSQL(ctx, tx, outbox.Event{AggregateType: "order", AggregateID: o.ID, Type: "order.shipped"})
	})
}
