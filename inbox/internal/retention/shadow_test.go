package retention_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/operator/dlqjobs"
	"github.com/semel-go/semel/internal/tables/inboxstore"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
)

// Shadow mode stores a mismatch or dead-letters it, and it gets its outcome 13 days later.
// A copy is recognised through the record of the reused id, so that outcome must renew the record.
func TestPurge_AfterTheLateOutcomeOfAShadowMismatch(t *testing.T) {
	t.Parallel()

	tests := map[string]struct {
		isStored bool
		id       func(*handler.Message) (string, error)
		settle   func(*testing.T, *inboxkit.Bundle, *inbox.Inbox)
		effects  int
	}{
		"Work":         {isStored: true, settle: workOff, effects: 2},
		"Remove":       {isStored: true, settle: removeStored, effects: 1},
		"Replay":       {settle: replayLetter, effects: 2},
		"Discard":      {settle: discardLetter, effects: 1},
		"DiscardByJob": {settle: discardByJob, effects: 1},
		"ReplayWithOwnID": {
			id:     func(msg *handler.Message) (string, error) { return "own/" + msg.ID, nil },
			settle: replayLetter, effects: 2,
		},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			b := inboxkit.SetupQuiet(t)
			in := b.Inbox(t, inboxkit.Effect, inbox.Config{ID: tt.id})
			shadow := b.Inbox(t, inboxkit.FailPermanently, inbox.Config{ID: tt.id, Shadow: true})
			other := &handler.Message{ID: "evt_1", Payload: []byte("other")}
			inboxkit.RequireOutcome(t, in, inboxkit.Message("evt_1"), handler.Processed)
			if tt.isStored {
				_, err := shadow.Store(t.Context(), other)
				require.NoError(t, err)
			} else {
				inboxkit.RequireOutcome(t, shadow, other, handler.Dead)
			}
			b.PassDays(t, 13)
			tt.settle(t, b, in)
			b.PassDays(t, 13)
			b.PurgeRecords(t)

			for way, accept := range inboxkit.WaysToAccept() {
				require.Equal(t, handler.Duplicate, accept(t, b, in, other), way)
			}

			require.Equal(t, tt.effects, b.Effects(t, "evt_1"))
			b.PassDays(t, 2)
			b.PurgeRecords(t)
			require.Zero(t, b.Count(t, `SELECT count(*) FROM processed_messages WHERE message_text LIKE '%evt_1'`), "the retention still ends")
		})
	}
}

func workOff(t *testing.T, b *inboxkit.Bundle, in *inbox.Inbox) {
	t.Helper()
	stop := inboxkit.Works(t, in)
	defer stop()
	testkit.Await(t, "an empty inbox", func() bool { return b.InboxRows(t) == 0 })
}

func removeStored(t *testing.T, b *inboxkit.Bundle, _ *inbox.Inbox) {
	t.Helper()
	store := inboxstore.New(b.Schema)
	records, err := store.List(t.Context(), b.Pool, inboxstore.Filter{})
	require.NoError(t, err)
	removed, err := store.Remove(t.Context(), b.Pool, records, "ann")
	require.NoError(t, err)
	require.Len(t, removed, 1)
}

func replayLetter(t *testing.T, b *inboxkit.Bundle, in *inbox.Inbox) {
	t.Helper()
	inboxkit.RequireReplayed(t, in, b.Letters(t)[0].ID, handler.Processed)
}

func discardLetter(t *testing.T, b *inboxkit.Bundle, _ *inbox.Inbox) {
	t.Helper()
	require.NoError(t, inboxstore.New(b.Schema).Discard(t.Context(), b.Pool, b.Letters(t)[0].ID, "ann"))
}

func discardByJob(t *testing.T, b *inboxkit.Bundle, _ *inbox.Inbox) {
	t.Helper()
	store := dlqjobs.New(b.Schema)
	selection, err := store.Select(t.Context(), b.Pool, dlq.Filter{Consumer: "shipping"})
	require.NoError(t, err)
	job, err := store.Start(t.Context(), b.Pool, selection, dlqjobs.Config{Action: dlqjobs.Discard, By: "ann"})
	require.NoError(t, err)
	_, err = store.Drive(t.Context(), b.Pool, job.ID, nil)
	require.NoError(t, err)
}
