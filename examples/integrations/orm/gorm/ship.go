// Package gorm shows a handler that writes with GORM.
package gorm

import (
	"context"
	"database/sql"

	"gorm.io/gorm"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/handler/gormtx"
	"github.com/semel-go/semel/handler/sqltx"
	"github.com/semel-go/semel/outbox"
)

type order struct{ ID string }

type shipment struct{ OrderID string }

// Ship returns a handler that stores a shipment and its event. Call it at startup.
func Ship(db *gorm.DB) (handler.Func, error) {
	plugin, err := gormtx.Install(db) // at startup, before other goroutines use db
	if err != nil {
		return nil, err
	}
	return sqltx.JSON(func(ctx context.Context, tx *sql.Tx, o order, msg *handler.Message) error {
		ctx = plugin.With(ctx, tx)
		if err := gormtx.From(ctx, db).Create(&shipment{OrderID: o.ID}).Error; err != nil { // was db.WithContext(ctx)
			return err
		}
		return outbox.WriteSQL(ctx, tx, outbox.Event{AggregateType: "order", AggregateID: o.ID, Type: "order.shipped", Payload: msg.Payload})
	}), nil
}
