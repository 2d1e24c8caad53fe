// Package gorm shows a handler that writes with GORM.
package gorm

import (
	"context"
	"database/sql"

	"gorm.io/gorm"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/handler/sqltx"
	"github.com/semel-go/semel/outbox"
)

type paidOrder struct{ ID string }

type shipment struct {
	ID      int64
	OrderID string
}

// Ship returns a handler that stores a shipment and its event.
// The service's db provides only its settings and plugins.
func Ship(db *gorm.DB) handler.Func {
	return sqltx.JSON(func(ctx context.Context, tx *sql.Tx, o paidOrder, _ *handler.Message) error {
		db := db.WithContext(ctx) // a copy: keep the :=
		db.Statement.ConnPool = tx
		if err := db.Create(&shipment{OrderID: o.ID}).Error; err != nil {
			return err
		}
		return outbox.WriteSQL(ctx, tx, outbox.Event{AggregateType: "order", AggregateID: o.ID, Type: "order.shipped"})
	})
}
