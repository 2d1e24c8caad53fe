package manual

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/inbox/inboxtest"
)

// Timers without a type are waiting when the queue takes over. They still run, and Add and Cancel find them by their ids.
func TestOrders_MovingOver(t *testing.T) {
	t.Parallel()

	db := database(t, ordersTable, `INSERT INTO orders VALUES ('old', 'unpaid'), ('paid', 'unpaid')`)
	commit(t, db, func(ctx context.Context, tx pgx.Tx) error {
		return errors.Join(setExpiry(ctx, tx, "old"), setExpiry(ctx, tx, "paid"))
	})

	commit(t, db, func(ctx context.Context, tx pgx.Tx) error {
		added, err := expiry.Add(ctx, tx, order{ID: "old"})
		require.False(t, added)
		return errors.Join(err, payOrder(ctx, tx, "paid"), placeOrder(ctx, tx, "new"))
	})
	require.Equal(t, 2, countRows(t, db.Pool, `semel.stored`))
	inboxtest.Advance(t, db, time.Hour, OrdersWithOldTimers())

	require.Equal(t, 2, countRows(t, db.Pool, `orders WHERE state = 'expired'`))
}

// A timer of the lower level charges a bill under an id of another form than the kind's. The queue runs it once.
func TestBank_RunsAnOldTimer(t *testing.T) {
	t.Parallel()

	db := database(t, invoicesTable, `INSERT INTO invoices VALUES ('7', 100, 'open')`)
	psp := newFakePSP(t, succeeds)
	commit(t, db, func(ctx context.Context, tx pgx.Tx) error {
		return inbox.NewTimers("", "bank").Set(ctx, tx, inbox.Timer{ID: "ann/7", Type: "charge", Payload: []byte(`{"invoice": "7", "cents": 100}`)})
	})

	inboxtest.Advance(t, db, 0, Bank(db.Pool, psp.provider(t, db)))

	require.Len(t, psp.requests(), 1)
	require.Equal(t, 1, countRows(t, db.Pool, `invoices WHERE state = 'paid'`))
}
