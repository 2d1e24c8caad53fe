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
func Ship(db *bun.DB) handler.Func {
	return sqltx.JSON(func(ctx context.Context, tx *sql.Tx, o order, msg *handler.Message) error {
		if err := add(sqltx.With(ctx, db.DB, tx), db, shipment{OrderID: o.ID}); err != nil {
			return err
		}
		return outbox.WriteSQL(ctx, tx, outbox.Event{AggregateType: "order", AggregateID: o.ID, Type: "order.shipped", Payload: msg.Payload})
	})
}

// add is a repository's method. Every query needs Conn. Without it, bun writes outside the transaction.
func add(ctx context.Context, db *bun.DB, s shipment) error {
	_, err := db.NewInsert().Conn(sqltx.From(ctx, db.DB)).Model(&s).Exec(ctx)
	return err
}
