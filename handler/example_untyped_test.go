package handler_test

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/handler"
)

// The producer keeps the type in its payload. A message without one becomes a dead letter.
func ExampleMux_typeInPayload() {
	paid := func(_ context.Context, _ pgx.Tx, msg *handler.Message) error {
		fmt.Println("handled", msg.Type)
		return nil
	}

	routes := handler.Mux(map[string]handler.Func{"order.paid": paid, "cart.filled": handler.Skip}, nil)
	h := handler.JSON(func(ctx context.Context, tx pgx.Tx, body struct{ Event string }, msg *handler.Message) error {
		msg.Type = body.Event
		return routes(ctx, tx, msg)
	})

	for _, payload := range []string{`{"event":"order.paid"}`, `{"event":"cart.filled"}`, `{}`} {
		err := h(context.Background(), nil, &handler.Message{Payload: []byte(payload)})
		fmt.Println("dead letter:", handler.IsPermanent(err))
	}
	// Output:
	// handled order.paid
	// dead letter: false
	// dead letter: false
	// dead letter: true
}
