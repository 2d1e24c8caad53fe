package stored

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/pgtest"
)

// A poller readied the next message of a key between the start of the read's transaction and its
// snapshot. The read missed that message, so a service shut down without handling the rest of the key.
func TestHasPending_ReadiedAfterTheReadBegan(t *testing.T) {
	t.Parallel()

	db := pgtest.New(t)
	table := New(db.Schema, time.Minute).Of(7)
	_, err := db.Pool.Exec(t.Context(), `INSERT INTO inbox_messages (consumer_id, message_id, key_hash) VALUES (7, gen_random_uuid(), 1)`)
	require.NoError(t, err)
	read, err := db.Pool.Begin(t.Context()) // holds now() at its start
	require.NoError(t, err)
	defer func() { require.NoError(t, read.Rollback(t.Context())) }()
	pendingIfReadyAt := func(readyAt string) bool {
		_, err := db.Pool.Exec(t.Context(), `UPDATE inbox_messages SET ready_at = `+readyAt)
		require.NoError(t, err)
		pending, err := table.HasPending(t.Context(), read, 0, time.Hour)
		require.NoError(t, err)
		return pending
	}

	require.True(t, pendingIfReadyAt(`clock_timestamp()`))
	require.False(t, pendingIfReadyAt(`clock_timestamp() + interval '30 minutes'`), "a delayed message does not hold up a shutdown")
}
