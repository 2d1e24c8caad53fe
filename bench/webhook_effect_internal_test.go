package main

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/webhook"
)

// The comparison is fair only if both sides refuse a wrong signature, skip a copy,
// and credit each callback's own account.
func TestReceiver(t *testing.T) {
	services.Postgres(t)
	t.Parallel()

	db, err := newDatabase(t.Context(), workers)
	require.NoError(t, err)
	t.Cleanup(db.drop)
	ours, err := db.semelReceiver(bookCharge, storeFirst)
	require.NoError(t, err)
	const n = 20
	msgs := roundOfMessages(0)[:n] // for the accounts 1 to n

	for i, r := range []*receiver{ours, db.handwrittenReceiver(bookCharge)} {
		_, err := r.serve(t.Context(), func(ctx context.Context, e *endpoint) error {
			for _, msg := range msgs {
				require.NoError(t, db.counting(e.call)(ctx, msg), r.name)
				require.NoError(t, e.call(ctx, msg), r.name)
			}
			e.preset = webhook.Stripe("whsec_another_example")
			require.ErrorContains(t, e.call(ctx, newMessage()), "was answered 4", r.name)
			return nil
		})

		require.NoError(t, err, r.name)
		var credited int
		require.NoError(t, db.pool.QueryRow(t.Context(), `SELECT count(*) FROM accounts WHERE id <= $1 AND balance = $2`, n, i+1).Scan(&credited))
		require.Equal(t, n, credited, r.name)
	}
}
