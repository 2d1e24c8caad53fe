package manual

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/inbox/inboxtest"
	"github.com/semel-go/semel/internal/testkit/services"
)

const ordersTable = `CREATE TABLE orders (id text PRIMARY KEY, state text)`

// The guide to testing shows the body of this test.
func TestOrders_Expire(t *testing.T) {
	t.Parallel()
	services.Postgres(t)

	db := inboxtest.Database(t, `CREATE TABLE orders (id text PRIMARY KEY, state text)`)
	require.NoError(t, pgx.BeginFunc(t.Context(), db.Pool, func(tx pgx.Tx) error { return placeOrder(t.Context(), tx, "7") }))
	state := func() (s string) {
		require.NoError(t, db.Pool.QueryRow(t.Context(), `SELECT state FROM orders`).Scan(&s))
		return s
	}

	inboxtest.Advance(t, db, 25*time.Minute, Orders())
	require.Equal(t, "unpaid", state())

	inboxtest.Advance(t, db, 5*time.Minute, Orders())
	require.Equal(t, "expired", state())
}

// One order is paid in time, which cancels its job. Another is paid after its expiry, which leaves a trace.
func TestOrders_Pay(t *testing.T) {
	t.Parallel()

	db := database(t, ordersTable)
	commit(t, db, func(ctx context.Context, tx pgx.Tx) error {
		return errors.Join(placeOrder(ctx, tx, "late"), placeOrder(ctx, tx, "early"), payOrder(ctx, tx, "early"))
	})
	require.Equal(t, 1, countRows(t, db.Pool, `semel.stored`))

	inboxtest.Advance(t, db, time.Hour, Orders())
	commit(t, db, func(ctx context.Context, tx pgx.Tx) error { return payOrder(ctx, tx, "late") })

	require.Equal(t, 2, countRows(t, db.Pool, `orders WHERE (id, state) IN (('early', 'paid'), ('late', 'refund_due'))`))
	err := pgx.BeginFunc(t.Context(), db.Pool, func(tx pgx.Tx) error { return payOrder(t.Context(), tx, "8") })
	require.ErrorContains(t, err, "there is no order")
}
