package main

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// The result must detect every kind of lost or duplicate effect.
func TestCountOrders(t *testing.T) {
	t.Parallel()

	// Of three interchanges, one has two orders, one has one, and one is
	// refused.
	const correctState = `
		INSERT INTO interchanges (id, partner, orders, warnings) VALUES ('p/1', 'p', 2, '{}'), ('p/2', 'p', 1, '{}');
		INSERT INTO orders (id, partner, number, currency, total, raw, interchange_id)
		SELECT o, 'p', o, 'EUR', 1, '', 'p/1' FROM unnest('{o1,o2,o3}'::text[]) AS o;
		INSERT INTO semel.outbox (id, aggregatetype, aggregateid, type)
		SELECT gen_random_uuid(), 'Order', o, 'OrderReceived' FROM unnest('{o1,o2,o3}'::text[]) AS o;
		INSERT INTO erp_orders (event, order_id, total) SELECT id, aggregateid, 1 FROM semel.outbox;
		INSERT INTO pick_lists (event, order_id, lines) SELECT id, aggregateid, 1 FROM semel.outbox;
		INSERT INTO notifications (event, order_id, text) SELECT id, aggregateid, '' FROM semel.outbox`

	tests := []struct {
		name          string
		damage        string
		lost, doubled int64
	}{
		{name: "NothingWrong", damage: `SELECT 1`},
		{name: "InterchangeGone", damage: `DELETE FROM interchanges WHERE id = 'p/2'`, lost: 1},
		{name: "OrderGone", damage: `DELETE FROM orders WHERE id = 'o1'`, lost: 1},
		{name: "EventGone", damage: `DELETE FROM semel.outbox WHERE aggregateid = 'o1'`, lost: 1},
		{name: "NotInTheERP", damage: `DELETE FROM erp_orders WHERE order_id = 'o2'`, lost: 1},
		{name: "NotPicked", damage: `DELETE FROM pick_lists WHERE order_id = 'o2'`, lost: 1},
		{name: "NotNotified", damage: `DELETE FROM notifications WHERE order_id = 'o3'`, lost: 1},
		{name: "AllGone", damage: `DELETE FROM orders; DELETE FROM semel.outbox; DELETE FROM erp_orders; DELETE FROM pick_lists; DELETE FROM notifications`, lost: 3},
		{name: "InterchangeTwice", damage: `INSERT INTO interchanges SELECT * FROM interchanges WHERE id = 'p/2'`, doubled: 1},
		{name: "OrderTwice", damage: `INSERT INTO orders SELECT * FROM orders WHERE id = 'o1'`, doubled: 1},
		{name: "TwoEvents", damage: `INSERT INTO semel.outbox (id, aggregatetype, aggregateid, type) VALUES (gen_random_uuid(), 'Order', 'o1', 'OrderReceived')`, doubled: 1},
		{name: "TwiceInTheERP", damage: `INSERT INTO erp_orders SELECT * FROM erp_orders WHERE order_id = 'o1'`, doubled: 1},
		{name: "PickedTwice", damage: `INSERT INTO pick_lists SELECT * FROM pick_lists WHERE order_id = 'o1'`, doubled: 1},
		{name: "NotifiedTwice", damage: `INSERT INTO notifications SELECT * FROM notifications WHERE order_id = 'o1'`, doubled: 1},
		{name: "OrderNotInInput", damage: `INSERT INTO notifications (event, order_id, text) VALUES ('e', 'o9', '')`, doubled: 1},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			b := setup(t, false)
			b.process(t, "no interchange")
			b.Exec(t, correctState)
			b.Exec(t, tt.damage)

			sum, err := countOrders(t.Context(), b.Pool, b.Name, inputCounts{distinct: 3, orders: []string{"o1", "o2", "o3"}})

			require.NoError(t, err)
			require.Equal(t, tt.lost, sum.lost, "%s", sum)
			require.Equal(t, tt.doubled, sum.doubled, "%s", sum)
			require.Equal(t, tt.lost+tt.doubled == 0, sum.OK(), "%s", sum)
			require.EqualValues(t, 1, sum.refused)
		})
	}
}
