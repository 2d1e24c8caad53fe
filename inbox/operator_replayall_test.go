package inbox_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
	"github.com/semel-go/semel/internal/testkit/services"
)

func TestReplayAll(t *testing.T) {
	t.Parallel()

	b := setup(t)
	var r inboxkit.Refusing
	in := b.Inbox(t, r.Handle, inbox.Config{})
	ids := b.dead(t, in, 5)
	store := inbox.NewStore(b.Schema)
	require.NoError(t, store.Discard(t.Context(), b.Pool, ids[1], "bob"))
	b.Exec(t, `UPDATE dead_letters SET redacted_at = clock_timestamp() WHERE id = $1`, ids[3])

	// No poller is running.
	reports := 0
	done, err := store.ReplayAll(t.Context(), b.Pool, append(ids, 99), inbox.ReplayAllConfig{By: "ann", Rate: -1, Progress: func(inbox.Replayed) { reports++ }})
	require.NoError(t, err)
	require.Equal(t, []int64{ids[0], ids[2], ids[4]}, done.Begun)
	require.EqualValues(t, []int64{3, 0, 0}, []int64{done.Waiting, done.Handled, done.DiedAgain})
	require.Positive(t, reports) // more than once on a slow machine
	require.Len(t, done.Refused, 3)
	for i, want := range []error{inbox.ErrNoDeadLetter, inbox.ErrRedacted, inbox.ErrNoDeadLetter} {
		require.Equal(t, []int64{ids[1], ids[3], 99}[i], done.Refused[i].ID)
		require.ErrorIs(t, done.Refused[i].Err, want)
	}
	require.Equal(t, "ann", b.Letters(t)[0].DecidedBy)

	r.Fixed.Store(true)
	works(t, in)
	testkit.AwaitWithin(t, "an empty inbox", deadline, func() bool { return b.InboxRows(t) == 0 })
	require.Equal(t, 3, b.Count(t, `SELECT count(*) FROM effects`))
	done, err = store.ReplayAll(t.Context(), b.Pool, ids, inbox.ReplayAllConfig{})
	require.NoError(t, err)
	require.Empty(t, done.Begun, "handled messages are not replayed again")
}

// If the replayed messages fail again, ReplayAll stops early.
func TestReplayAll_DieAgain(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	const n = 40
	b := setup(t)
	var r inboxkit.Refusing
	in := b.Inbox(t, r.Handle, inbox.Config{})
	ids := b.dead(t, in, n)
	works(t, in)

	began := time.Now()
	done, err := inbox.NewStore(b.Schema).ReplayAll(t.Context(), b.Pool, ids, inbox.ReplayAllConfig{Rate: 4, MaxFailures: 3})
	require.ErrorIs(t, err, inbox.ErrDieAgain)
	require.GreaterOrEqual(t, done.DiedAgain, int64(3))
	require.Less(t, len(done.Begun), n)
	require.GreaterOrEqual(t, time.Since(began), time.Duration(len(done.Begun)-1)*time.Second/4, "the rate limit applies")
	require.Equal(t, dlq.Open, b.Letters(t)[n-1].State)
	require.Equal(t, 1, b.Letters(t)[n-1].Attempts)

	done, err = inbox.NewStore(b.Schema).ReplayAll(t.Context(), b.Pool, ids, inbox.ReplayAllConfig{Rate: -1, MaxFailures: -1})
	require.NoError(t, err)
	require.Len(t, done.Begun, n)
}

// Cancelling ReplayAll does not cancel started replays. A second call replays
// the rest.
func TestReplayAll_Cancelled(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	const n = 6
	b := setup(t)
	var fixed atomic.Bool
	in := b.Inbox(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		if !fixed.Load() {
			return handler.Permanent(errors.New("no such order"))
		}
		return effect(ctx, tx, msg)
	}, inbox.Config{})
	ids := b.dead(t, in, n)
	fixed.Store(true)
	store := inbox.NewStore(b.Schema)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	done, err := store.ReplayAll(ctx, b.Pool, ids, inbox.ReplayAllConfig{Rate: 1, Progress: func(inbox.Replayed) { cancel() }})
	require.ErrorIs(t, err, context.Canceled)
	require.NotEmpty(t, done.Begun)
	require.Less(t, len(done.Begun), n)

	works(t, in)
	testkit.AwaitWithin(t, "an empty inbox", deadline, func() bool { return b.InboxRows(t) == 0 })
	rest, err := store.ReplayAll(t.Context(), b.Pool, ids, inbox.ReplayAllConfig{Rate: -1})
	require.NoError(t, err)
	require.Len(t, rest.Begun, n-len(done.Begun))
	testkit.AwaitCount(t, "stored messages", 0, func() int { return b.InboxRows(t) })
	testkit.AwaitCount(t, "effects", n, func() int { return b.Count(t, `SELECT count(*) FROM effects`) })
}
