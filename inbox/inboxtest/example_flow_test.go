package inboxtest_test

import (
	"context"
	"fmt"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/inbox/inboxtest"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/jobs"
	"github.com/semel-go/semel/outbox"
)

// The guide to testing shows the body of this test.
func TestOrderIsShipped(t *testing.T) {
	t.Parallel()
	services.Postgres(t)

	db := inboxtest.Database(t, `CREATE TABLE shipments (order_id bigint)`)
	orders, shipping := consumers() // those that you give to semel.New

	outcome := inboxtest.Deliver(t, db, orders, handler.Message{Type: "order.paid", Payload: []byte(`{"id": 7}`)})
	require.Equal(t, handler.Processed, outcome)
	inboxtest.Advance(t, db, 0, orders, shipping)

	var events []string
	require.NoError(t, db.Pool.QueryRow(t.Context(), `SELECT array_agg(type ORDER BY seq) FROM semel.events`).Scan(&events))
	require.Equal(t, []string{"order.shipped"}, events)
}

func consumers() (orders, shipping semel.Consumer) {
	queue := jobs.NewQueue("shipping", inbox.Config{})
	shipment := jobs.Define(queue, "ship", jobs.Spec[order]{ID: func(o order) string { return fmt.Sprint(o.ID) }})

	orders = semel.Consumer{Name: "orders", Handler: handler.JSON(func(ctx context.Context, tx pgx.Tx, o order, _ *handler.Message) error {
		_, err := shipment.Add(ctx, tx, o)
		return err
	})}
	shipping = queue.Consumer(shipment.Handle(func(ctx context.Context, tx pgx.Tx, o order, msg *handler.Message) error {
		if err := ship(ctx, tx, o, msg); err != nil {
			return err
		}
		return outbox.Write(ctx, tx, outbox.Event{AggregateType: "order", AggregateID: fmt.Sprint(o.ID), Type: "order.shipped", Payload: msg.Payload})
	}))
	return orders, shipping
}
