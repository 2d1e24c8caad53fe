package stored

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/pgtest"
)

func TestReadyStuck_WalksInSteps(t *testing.T) {
	t.Parallel()

	// Each key has two rows that wait, and none that is ready. The hashes lie on both sides of zero.
	db := pgtest.New(t)
	_, err := db.Pool.Exec(t.Context(), `
		INSERT INTO inbox_messages (consumer_id, message_id, key_hash)
		SELECT 7, gen_random_uuid(), key FROM generate_series(-1249, 1250) AS key, generate_series(1, 2)`)
	require.NoError(t, err)
	table := New(db.Schema, time.Minute).Of(7)

	var search KeyScan
	var steps []int64
	for len(steps) == 0 || !search.AtStart() && len(steps) < 10 {
		readied, err := table.ReadyStuck(t.Context(), db.Pool, &search)
		require.NoError(t, err)
		steps = append(steps, readied)
	}

	require.Equal(t, []int64{1000, 999, 501}, steps, "a step begins with the last key of the one before")
}
