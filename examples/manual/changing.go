package manual

import (
	"cmp"
	"context"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/handler"
)

// OrderRoutes names each type of the topic, also those that it does not need.
func OrderRoutes(placed, refunded handler.Func) handler.Func {
	return handler.Mux(map[string]handler.Func{
		"order.placed":   placed,
		"order.refunded": refunded,
		"order.viewed":   handler.Skip,
	}, nil)
}

// RoutesByTopic uses the topic as the type of each record that has none.
func RoutesByTopic(placed, refunded handler.Func) handler.Func {
	routes := handler.Mux(map[string]handler.Func{
		"orders.placed":   placed,
		"order-placed":    placed, // the former name, which dead letters still have
		"orders.refunded": refunded,
	}, nil)
	return func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		typed := *msg
		typed.Type = cmp.Or(msg.Type, msg.Origin.Topic)
		return routes(ctx, tx, &typed)
	}
}
