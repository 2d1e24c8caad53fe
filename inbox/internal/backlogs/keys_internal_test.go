package backlogs

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/tables/stored"
)

type firstRows = map[int64]int64

func read(ks *waitingKeys, first firstRows) {
	rows := make(map[int64]stored.FirstRow, len(first))
	for hash, seq := range first {
		rows[hash] = stored.FirstRow{Seq: seq}
	}
	ks.EndRead(ks.BeginRead(nil), rows)
}

func stateOf(ks *waitingKeys, hash int64) keyState {
	state, _ := ks.State(hash)
	return state
}

// A message of one key leaves its backlog, in any process. That backlog is progressing for all its keys,
// until it stands still.
func TestKeys_Advance(t *testing.T) {
	t.Parallel()

	synctest.Test(t, func(t *testing.T) {
		ks := newWaitingKeys()
		ks.Add(1, "a")
		ks.Add(2, "a")
		ks.Add(3, "b")
		read(ks, firstRows{1: 10, 2: 20, 3: 30})
		require.False(t, stateOf(ks, 2).IsProgressing)

		lastProgress := lasts(func(int) bool {
			read(ks, firstRows{1: 11, 2: 20, 3: 30})
			require.False(t, stateOf(ks, 3).IsProgressing)
			return stateOf(ks, 2).IsProgressing
		})

		require.Equal(t, 1200*time.Millisecond, lastProgress)
	})
}

// A message joins while a read finds its key free. Only the next read may forget that key.
func TestKeys_JoinDuringARead(t *testing.T) {
	t.Parallel()

	ks := newWaitingKeys()
	ks.Add(1, "a")
	hashes := ks.BeginRead(nil)
	ks.Add(1, "a")
	ks.EndRead(hashes, nil)
	require.False(t, ks.IsEmpty())

	read(ks, nil)
	require.True(t, ks.IsEmpty())
}

// After a restart, a process knows only that an ordered key has an earlier row. Once a read has found that
// row in a throttled backlog, the next reads must omit the key.
func TestKeys_BacklogOfAnOrderedKey(t *testing.T) {
	t.Parallel()

	ks := newWaitingKeys()
	ks.Add(1, retryBacklogOf(1))
	ks.Add(2, retryBacklogOf(2))
	throttled := map[string]bool{"carrier": true}

	ks.EndRead(ks.BeginRead(throttled), map[int64]stored.FirstRow{1: {Seq: 10, Backlog: "carrier"}, 2: {Seq: 20}})

	require.Equal(t, []int64{2}, ks.BeginRead(throttled))
}

func TestKeys_Healthy(t *testing.T) {
	t.Parallel()

	synctest.Test(t, func(t *testing.T) {
		ks := newWaitingKeys()
		ks.Add(1, "a")
		ks.NoteHandled(2)
		require.True(t, ks.HasHealthy())

		ks.Add(2, "a")
		require.False(t, ks.HasHealthy(), "the trouble has only reached that key later")

		read(ks, firstRows{1: 10})
		ks.NoteHandled(2)
		require.False(t, ks.HasHealthy(), "the key is catching up")

		time.Sleep(time.Minute + tick)
		read(ks, firstRows{1: 10})
		ks.NoteHandled(2)
		require.True(t, ks.HasHealthy())

		read(ks, nil)
		ks.Add(1, "a")
		require.False(t, ks.HasHealthy(), "new trouble may concern all keys")
	})
}

// A slow row has passed the deliveries of its key. They get three times as long, but no more than a second.
func TestKeys_Passed(t *testing.T) {
	t.Parallel()

	synctest.Test(t, func(t *testing.T) {
		ks := newWaitingKeys()
		ks.Add(1, "a")
		ks.SetTaken(1, true)
		for took, want := range map[time.Duration]time.Duration{tick: 3 * tick, time.Hour: time.Second} {
			ks.NoteRowWentFirst(1, took)
			require.Equal(t, want, lasts(func(int) bool { return !stateOf(ks, 1).RowGoesFirst }))
		}
	})
}

// More keys wait than the view holds. It does not know the others, until it has room again.
func TestKeys_BeyondTheBound(t *testing.T) {
	t.Parallel()

	ks := newWaitingKeys()
	for hash := range int64(100_000) {
		ks.Add(hash, "a")
	}
	require.Len(t, ks.BeginRead(nil), 10_000)
	require.Zero(t, stateOf(ks, 99_999))

	read(ks, firstRows{1: 10})
	ks.Add(99_999, "a")
	require.Equal(t, "a", stateOf(ks, 99_999).Backlog)
}
