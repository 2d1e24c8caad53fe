package poller

import (
	"testing"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5/pgtype"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/internal/tables/stored"
)

// heldRows returns rows[k] rows of the key k.
func heldRows(rows ...int) map[dedup.ID]*stored.Row {
	held := map[dedup.ID]*stored.Row{}
	for key, n := range rows {
		for range n {
			held[dedup.ID(uuid.New())] = &stored.Row{Key: pgtype.Int8{Int64: int64(key), Valid: true}}
		}
	}
	return held
}

func eightWorkers() crowdedKeys {
	return newCrowdedKeys(&Config{Workers: 8, WorkAhead: 32, MaxInFlightBytes: 64 << 20})
}

// A key with several rows is ordinary while the poller has room. Only then do its polls cost nothing more.
func TestCrowdedKeys_OnlyInAFullPoller(t *testing.T) {
	t.Parallel()

	c := eightWorkers()

	c.review(heldRows(20, 3))
	require.Empty(t, c.keys)

	held := heldRows(28, 3)
	c.review(held)
	room, isKeyDue := c.plan(held)
	require.Equal(t, stored.CrowdedKeys{0: {}}, c.keys)
	require.Equal(t, 29, room)
	require.False(t, isKeyDue)
}

// An earlier poll has drained a key, and the latest one has passed over it. The key may have new rows before the
// floor of the polls, so it must stay crowded until a poll has asked for them.
func TestCrowdedKeys_FreedOnlyByThePollThatDrainsIt(t *testing.T) {
	t.Parallel()

	c := eightWorkers()
	c.review(heldRows(32))
	c.keys[0].IsDrained = true

	c.plan(heldRows(12))
	require.False(t, c.review(heldRows(1)))
	c.plan(heldRows(1))
	require.True(t, c.review(heldRows(1)))
	require.Empty(t, c.keys)
}

// As many keys as allowed are crowded, and a further one fills the poller and gets stuck. When the first keys
// have finished, a poll must follow although the poller is full, so that the stuck key takes their place.
func TestCrowdedKeys_MakeWayAtTheLimit(t *testing.T) {
	t.Parallel()

	c := eightWorkers()
	c.review(heldRows(4, 4, 4, 4, 4, 4, 4, 4))
	c.review(heldRows(4, 4, 4, 4, 4, 4, 4, 4, 32))
	require.Len(t, c.keys, 8)
	for _, key := range c.keys {
		key.IsDrained = true
	}

	stuck := heldRows(0, 0, 0, 0, 0, 0, 0, 0, 32)
	room, isKeyDue := c.plan(stuck)
	require.Zero(t, room)
	require.True(t, isKeyDue)

	c.review(stuck)
	room, _ = c.plan(stuck)
	require.Equal(t, 32, room)
}
