package retention_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
)

const expiredAge = 21 * 24 * time.Hour

// setupPurged has handled evt_1 20 days ago, and has purged its record.
func setupPurged(t *testing.T) *inboxkit.Bundle {
	t.Helper()
	b := inboxkit.SetupQuiet(t)
	inboxkit.RequireOutcome(t, b.Inbox(t, inboxkit.Effect, inbox.Config{}), inboxkit.Message("evt_1"), handler.Processed)
	b.PassDays(t, 20)
	b.PurgeRecords(t)
	return b
}

// The worker does not check the age of a stored message, so every way into the inbox must.
func TestTooOld_IsNotStored(t *testing.T) {
	t.Parallel()

	for way, accept := range inboxkit.WaysToAccept() {
		for _, key := range []string{"", "k"} {
			t.Run(way+"/Key="+key, func(t *testing.T) {
				t.Parallel()

				b := setupPurged(t)
				send := func(cfg inbox.Config, id string, age time.Duration) handler.Outcome {
					msg := inboxkit.Old(id, age)
					msg.Key, cfg.Ordering = []byte(key), inbox.ViaInbox
					return accept(t, b, b.Inbox(t, inboxkit.Effect, cfg), msg)
				}

				require.Equal(t, handler.Dead, send(inbox.Config{}, "evt_1", expiredAge))

				require.Equal(t, dlq.TooOld, b.Letters(t)[0].Reason)
				require.Equal(t, handler.Stored, send(inbox.Config{}, "late", expiredAge/2))
				require.Equal(t, handler.Duplicate, send(inbox.Config{}, "late", expiredAge), "a record decides before the age")
				require.Equal(t, handler.Stored, send(inbox.Config{TooOld: inbox.TooOldRun}, "allowed", expiredAge))
				require.Equal(t, handler.Stored, send(inbox.Config{Shadow: true}, "shadow", expiredAge))
			})
		}
	}
}

func TestTooOld_StoredMessageEndsTheSeries(t *testing.T) {
	t.Parallel()

	for way, accept := range inboxkit.WaysToAccept() {
		t.Run(way, func(t *testing.T) {
			t.Parallel()

			b := setupPurged(t)
			in := b.Inbox(t, inboxkit.Effect, inbox.Config{Ordering: inbox.ViaInbox})
			for n := range 100 {
				inboxkit.RequireOutcome(t, in, inboxkit.Old(fmt.Sprint("old_", n), expiredAge), handler.Dead)
			}
			_, err := in.Store(t.Context(), inboxkit.Old("evt_1", expiredAge))
			require.ErrorIs(t, err, inbox.ErrTooOld)

			require.Equal(t, handler.Stored, accept(t, b, in, inboxkit.Message("young")))

			inboxkit.RequireOutcome(t, in, inboxkit.Old("evt_1", expiredAge), handler.Dead)
		})
	}
}

func TestTooOld_RewindPausesViaInbox(t *testing.T) {
	t.Parallel()

	b := setupPurged(t)
	in := b.Inbox(t, inboxkit.Effect, inbox.Config{Ordering: inbox.ViaInbox})
	src := &inboxkit.Pausing{Scripted: inboxkit.NewScripted()}
	r := inboxkit.StartSource(t, in, src, src.Scripted)

	for n := range 110 {
		require.NoError(t, r.Sink.Deliver(t.Context(), src.Delivery(inboxkit.Old(fmt.Sprint("evt_", n), expiredAge), nil)))
	}

	testkit.Await(t, "the pause", src.Paused.Load)
	testkit.AwaitCount(t, "dead letters", 100, func() int { return b.Count(t, `SELECT count(*) FROM dead_letters`) })
	r.Stop()
	require.NoError(t, r.Wait(t))
	require.Zero(t, b.InboxRows(t))
	require.Equal(t, 1, b.Effects(t, "evt_1"))
}
