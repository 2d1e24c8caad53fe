package main

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/idempotency"
)

// post sends POST /orders.
func (b *testBundle) post(t *testing.T, key, body string) *httptest.ResponseRecorder {
	t.Helper()
	keys, err := idempotency.New(b.Pool, "shop", idempotency.Config{Scope: accountOf, Schema: b.Name})
	require.NoError(t, err)
	r := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/orders", strings.NewReader(body))
	r.Header.Set(accountHeader, "cus_1")
	r.Header.Set("Idempotency-Key", key)
	w := httptest.NewRecorder()
	keys.Handler(placeOrder(b.expiry)).ServeHTTP(w, r)
	return w
}

// place places an order, and postpones its expiry job so that it cannot become due during the test.
func (b *testBundle) place(t *testing.T, key, cart string) (id string) {
	t.Helper()
	w := b.post(t, key, `{"cart":"`+cart+`"}`)
	require.Equal(t, http.StatusCreated, w.Code)
	var order placedOrder
	require.NoError(t, json.Unmarshal(w.Body.Bytes(), &order))
	b.Exec(t, `UPDATE semel.timers SET due_at = now() + interval '1 hour'`)
	return order.ID
}

func (b *testBundle) pay(t *testing.T, order string) {
	t.Helper()
	outcome := b.process(t, "evt_"+order, "payment_intent.succeeded", string(paymentEvent("cus_1", order)))
	require.Equal(t, handler.Processed, outcome)
}

// expire runs the handler of an order's expiry job.
func (b *testBundle) expire(t *testing.T, order string) {
	t.Helper()
	tx, err := b.Pool.Begin(t.Context())
	require.NoError(t, err)
	require.NoError(t, expireOrder(t.Context(), tx, unpaidOrder{ID: order}, &handler.Message{}))
	require.NoError(t, tx.Commit(t.Context()))
}

func TestOrders_ExpireUnlessPaid(t *testing.T) {
	t.Parallel()
	b := setup(t)
	require.Equal(t, http.StatusBadRequest, b.post(t, "a", `{}`).Code) // the key stays free for the corrected request
	paid, unpaid, late := b.place(t, "a", "1"), b.place(t, "b", "2"), b.place(t, "c", "3")
	require.Equal(t, paid, b.place(t, "a", "1"))

	b.pay(t, paid)
	require.ElementsMatch(t, []string{"expire:" + unpaid, "expire:" + late}, b.Texts(t, `SELECT message FROM semel.stored`))
	for _, order := range []string{paid, unpaid, late} {
		b.expire(t, order)
	}
	b.pay(t, late)

	require.Equal(t, []string{"paid 0", "expired 1", "paid 1"}, b.Texts(t, `SELECT status || ' ' || expiries FROM orders ORDER BY cart`))
}

// The result must detect a lost or doubled order, and a lost or doubled expiry.
func TestCountMessages_Orders(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name          string
		damage        string // SQL that corrupts the tables
		lost, doubled int64
	}{
		{name: "NothingWrong", damage: `SELECT`},
		{name: "OrderGone", lost: 1, damage: `DELETE FROM orders WHERE cart = '2'`},
		{name: "PlacedTwice", doubled: 1, damage: `INSERT INTO orders (id, account, cart, expiries) VALUES ('x', 'cus_1', '2', 1)`},
		{name: "NotExpired", lost: 1, damage: `UPDATE orders SET expiries = 0`},
		{name: "ExpiredTwice", doubled: 1, damage: `UPDATE orders SET expiries = 2 WHERE cart = '2'`},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			b := setup(t)
			b.pay(t, b.place(t, "a", "1"))
			b.expire(t, b.place(t, "b", "2"))
			b.consumeEvents(t)

			b.Exec(t, tt.damage)

			counted, err := countMessages(t.Context(), b.Pool, b.Name)
			require.NoError(t, err)
			sum := result{produced: 1, distinct: 1, visits: 2, counts: counted}
			require.Equal(t, tt.lost, sum.lost(), "%s", sum)
			require.Equal(t, tt.doubled, sum.doubled, "%s", sum)
		})
	}
}
