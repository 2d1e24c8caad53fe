package manual

import (
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/inbox/inboxtest"
	"github.com/semel-go/semel/internal/testkit/services"
)

func TestExpiry(t *testing.T) {
	t.Parallel()

	services.Postgres(t)
	db := inboxtest.Database(t, `CREATE TABLE orders (id text PRIMARY KEY, state text)`)
	require.NoError(t, pgx.BeginFunc(t.Context(), db.Pool, func(tx pgx.Tx) error { return placeOrder(t.Context(), tx, "7") }))

	inboxtest.Fire(t, db, "expiry", "expire:7", expireOrder)

	require.NoError(t, pgx.BeginFunc(t.Context(), db.Pool, func(tx pgx.Tx) error { return payOrder(t.Context(), tx, "7") }))
	var state string
	require.NoError(t, db.Pool.QueryRow(t.Context(), `SELECT state FROM orders`).Scan(&state))
	require.Equal(t, "refund_due", state, "a payment after the expiry leaves a trace")

	err := pgx.BeginFunc(t.Context(), db.Pool, func(tx pgx.Tx) error { return payOrder(t.Context(), tx, "8") })
	require.ErrorContains(t, err, "there is no order")
}
