package manual

import "github.com/semel-go/semel/handler"

// OrderRoutes names each type of the topic, also those that it does not need.
func OrderRoutes(placed, refunded handler.Func) handler.Func {
	return handler.Mux(map[string]handler.Func{
		"order.placed":   placed,
		"order.refunded": refunded,
		"order.viewed":   handler.Skip,
	}, nil)
}
