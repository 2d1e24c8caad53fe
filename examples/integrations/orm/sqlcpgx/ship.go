// Package sqlcpgx shows a handler that writes with sqlc's code for pgx.
package sqlcpgx

import (
	"context"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/semel-go/semel/examples/integrations/orm/sqlcpgx/store"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/handler/pgxtx"
	"github.com/semel-go/semel/outbox"
)

type order struct{ ID string }

// Ship returns a handler that stores a shipment and its event.
func Ship(pool *pgxpool.Pool) handler.Func {
	return handler.JSON(func(ctx context.Context, tx pgx.Tx, o order, msg *handler.Message) error {
		ctx = pgxtx.With(ctx, pool, tx)
		if _, err := store.New(pgxtx.From(ctx, pool)).CreateShipment(ctx, o.ID); err != nil {
			return err
		}
		return outbox.Write(ctx, tx, outbox.Event{AggregateType: "order", AggregateID: o.ID, Type: "order.shipped", Payload: msg.Payload})
	})
}
