package dlqstore_test

import (
	"math"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/internal/tables/dlqstore"
)

// Attempts at their maximum do not overflow. A message whose letter cannot be
// written would be retried forever.
func TestStore_AttemptsSaturate(t *testing.T) {
	t.Parallel()

	b := setup(t)
	dead, second := letter(dlq.Permanent, "a", 1), letter(dlq.Mismatch, "b", 2)
	id, mismatch := b.add(t, dead), b.add(t, second)
	b.exec(t, `UPDATE semel.dead_letters SET attempts = 2147483647`)

	require.Equal(t, id, b.add(t, dead))
	require.Equal(t, mismatch, b.add(t, second))
	b.inTx(t, func(tx pgx.Tx) {
		counted, err := b.store.Again(t.Context(), tx, dead.ConsumerID, dead.MessageID)
		require.NoError(t, err)
		require.True(t, counted)
		for _, one := range []int64{id, mismatch} {
			recorded, err := b.store.Fail(t.Context(), tx, one, dlqstore.Failure{Reason: dlq.Exhausted, Attempts: 8})
			require.NoError(t, err)
			require.True(t, recorded)
		}
	})
	for _, one := range []int64{id, mismatch} {
		l := b.load(t, one)
		require.Equal(t, math.MaxInt32, l.Attempts)
	}
}
