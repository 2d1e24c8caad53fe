package inbox_test

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/tables/inboxstore"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/codectest"
	"github.com/semel-go/semel/internal/testkit/services"
)

func TestTimers_AreNoBacklog(t *testing.T) {
	t.Parallel()

	b := setup(t)
	for i := range 20 {
		require.NoError(t, b.setTimer(t, inbox.Timer{ID: fmt.Sprint("timer ", i), After: time.Hour}))
	}
	in := b.Inbox(t, effect, inbox.Config{MaxStored: 5})

	outcome, err := in.Store(t.Context(), message("webhook"))
	require.NoError(t, err)
	require.Equal(t, handler.Stored, outcome)

	status, err := inboxstore.New(b.Schema).Status(t.Context(), b.Pool)
	require.NoError(t, err)
	c := status.Consumers[0]
	require.Equal(t, []int64{20, 1, 1}, []int64{c.Scheduled, c.Ready, c.Total()})
}

// The timer was set long before the last purge. Neither its record nor the timer may count as old.
func TestTimers_OutlastTheRetention(t *testing.T) {
	t.Parallel()

	b := setup(t)
	in := b.Inbox(t, effect, inbox.Config{})
	processAll(t, in, message("purged"))
	require.NoError(t, b.setTimer(t, inbox.Timer{ID: "a", After: time.Hour}))
	b.Exec(t, `UPDATE processed_messages SET processed_at = now() - interval '100 days';
		UPDATE timers SET set_at = now() - interval '200 days', due_at = now() - interval '150 days'`)
	purged, err := dedup.NewStore(b.Schema).Purge(t.Context(), b.Pool, 14*24*time.Hour, dedup.PurgeConfig{})
	require.NoError(t, err)
	require.EqualValues(t, 1, purged)

	works(t, in)

	b.awaitEffect(t, "a")
}

// Config.ID gave the replay of a timer the id of its order. That id had a record, so the replay had no effect.
func TestTimers_DeadLetterAndReplay(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	var mended atomic.Bool
	in := b.Inbox(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		if msg.ID == "expire" && !mended.Load() {
			return errors.New("bad deploy")
		}
		return effect(ctx, tx, msg)
	}, inbox.Config{Ordering: inbox.Strict, ID: func(msg *handler.Message) (string, error) { return string(msg.Payload), nil }})
	order := message("order")
	processAll(t, in, order)
	require.NoError(t, b.setTimer(t, inbox.Timer{ID: "expire", Type: order.Type, Payload: order.Payload}))
	works(t, in)
	testkit.Await(t, "the dead letter", func() bool { return len(b.Letters(t)) == 1 })
	require.ErrorIs(t, b.setTimer(t, inbox.Timer{ID: "expire"}), inbox.ErrTimerDue)
	mended.Store(true)

	require.NoError(t, inboxstore.New(b.Schema).Replay(t.Context(), b.Pool, b.Letters(t)[0].ID, "ann"))

	testkit.Await(t, "the replay", func() bool { return b.Count(t, `SELECT count(*) FROM stored`) == 0 })
	require.Equal(t, 1, b.Effects(t, "expire"))
}

func TestTimers_Operator(t *testing.T) {
	t.Parallel()

	b, ctx, codec := setup(t), t.Context(), codectest.New("k1")
	store, way := inboxstore.New(b.Schema).WithCodec(codec), b.timerWay(t, "Pgx", b.timers().WithCodec(codec))
	for _, id := range []string{"a", "b", "c"} {
		require.NoError(t, way.set(inbox.Timer{ID: id, After: time.Hour, Type: "expire." + id, Payload: []byte("secret")}))
	}
	in := b.Inbox(t, effect, inbox.Config{Codec: codec})
	_, err := in.Store(ctx, message("stored"))
	require.NoError(t, err)
	list := func(f inboxstore.Filter) []inboxstore.Record {
		records, err := store.List(ctx, b.Pool, f)
		require.NoError(t, err)
		return records
	}

	page := list(inboxstore.Filter{Limit: 2})
	require.Equal(t, []string{"stored", "a"}, ids(page))
	require.Equal(t, []string{"b", "c"}, ids(list(inboxstore.Filter{After: page[1].Seq})))
	require.Equal(t, []string{"b"}, ids(list(inboxstore.Filter{Type: "expire.b"})))
	require.Empty(t, list(inboxstore.Filter{State: inboxstore.StateDelayed}))
	require.Empty(t, list(inboxstore.Filter{Consumer: "other"}))
	whole, err := store.LoadSeq(ctx, b.Pool, page[1].Seq)
	require.NoError(t, err)
	require.Equal(t, []string{"a", "scheduled", "secret", "k1"}, []string{whole.Message.ID, string(whole.State), string(whole.Message.Payload), whole.KeyID})

	results, err := store.RunNow(ctx, b.Pool, "shipping", "b")
	require.NoError(t, err)
	require.Equal(t, []inboxstore.RunNowResult{{ID: "b", Changed: true, State: inboxstore.StateReady}}, results)
	require.Equal(t, []string{"stored", "b"}, ids(list(inboxstore.Filter{State: inboxstore.StateReady})))
	require.Equal(t, []string{"a", "c"}, ids(list(inboxstore.Filter{State: inboxstore.StateScheduled})))

	letters, err := store.Remove(ctx, b.Pool, page[1:], "ann")
	require.NoError(t, err)
	require.Equal(t, []string{"stored", "b", "c"}, ids(list(inboxstore.Filter{})))
	require.ErrorIs(t, way.set(inbox.Timer{ID: "a"}), inbox.ErrTimerDue)
	require.NoError(t, store.Reopen(ctx, b.Pool, letters[page[1].Seq], "ann"))

	works(t, in)
	b.awaitEffect(t, "a")
	b.awaitEffect(t, "b")
	require.True(t, b.cancelTimer(t, "c"))
}
