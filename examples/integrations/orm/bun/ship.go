// Package bun shows a handler that writes with bun.
package bun

import (
	"context"
	"database/sql"

	"github.com/uptrace/bun"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/handler/sqltx"
	"github.com/semel-go/semel/outbox"
)

type order struct{ ID string }

type shipment struct {
	ID      int64 `bun:",pk,autoincrement"`
	OrderID string
}

// Ship returns a handler that stores a shipment and its event.
// Every query needs Conn(tx). Without it, bun writes outside the transaction.
func Ship(db *bun.DB) handler.Func {
	return sqltx.JSON(func(ctx context.Context, tx *sql.Tx, o order, _ *handler.Message) error {
		if _, err := db.NewInsert().Conn(tx).Model(&shipment{OrderID: o.ID}).Exec(ctx); err != nil {
			return err
		}
		return outbox.WriteSQL(ctx, tx, outbox.Event{AggregateType: "order", AggregateID: o.ID, Type: "order.shipped"})
	})
}
