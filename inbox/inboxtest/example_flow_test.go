package inboxtest_test

import (
	"context"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/inbox/inboxtest"
	"github.com/semel-go/semel/internal/testkit/services"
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
	inboxtest.Drain(t, db, orders, shipping)

	var events []string
	require.NoError(t, db.Pool.QueryRow(t.Context(), `SELECT array_agg(type ORDER BY seq) FROM semel.events`).Scan(&events))
	require.Equal(t, []string{"order.shipped"}, events)
}

func consumers() (orders, shipping semel.Consumer) {
	orders = semel.Consumer{Name: "orders", Handler: func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		return inbox.NewTimers("", "shipping").Set(ctx, tx, inbox.Timer{ID: "ship:" + msg.ID, Payload: msg.Payload})
	}}
	shipping = semel.Consumer{Name: "shipping", Handler: func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		if err := handler.JSON(ship)(ctx, tx, msg); err != nil {
			return err
		}
		return outbox.Write(ctx, tx, outbox.Event{AggregateType: "order", AggregateID: "7", Type: "order.shipped", Payload: msg.Payload})
	}}
	return orders, shipping
}
