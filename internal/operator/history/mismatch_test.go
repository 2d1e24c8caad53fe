package history_test

import (
	"context"
	"fmt"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/operator/history"
	"github.com/semel-go/semel/internal/tables/inboxstore"
	"github.com/semel-go/semel/outbox"
)

// reusing returns another message with the id evt_1.
func reusing(n int) *handler.Message {
	return &handler.Message{ID: "evt_1", Type: "order.refunded", Payload: fmt.Append(nil, n)}
}

func handlingOf(t *testing.T, m history.Message) history.Step {
	t.Helper()
	for _, s := range m.Steps {
		if s.Kind == history.Handled {
			return s
		}
	}
	require.FailNow(t, "the message has no handling")
	return history.Step{}
}

// Both messages of an id write an event. Each keeps its own type and event, and the first handling has its own
// time or none, but never that of the replay.
func TestFind_ReplayedMismatch(t *testing.T) {
	t.Parallel()

	for _, recordsAll := range []bool{false, true} {
		b, cfg := setup(t), inbox.Config{}
		if recordsAll {
			cfg.Activity = inbox.ActivityAll
		}
		in := b.inbox(t, "ledger", func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
			return outbox.NewWriter(b.Schema).Write(ctx, tx, outbox.Event{AggregateType: "account", AggregateID: "9", Type: msg.Type})
		}, cfg)
		process(t, in, paid("evt_1"), handler.Processed)
		process(t, in, reusing(1), handler.Mismatch)
		_, err := in.Replay(t.Context(), 1)
		require.NoError(t, err)

		s := b.find(t, "evt_1")

		require.Equal(t, []string{"ledger evt_1 processed", "ledger evt_1 processed"}, states(s))
		first, second := s.Messages[0], s.Messages[1]
		require.Equal(t, []bool{false, true}, []bool{first.Mismatch, second.Mismatch})
		require.NotEqual(t, "order.refunded", first.Type)
		require.Equal(t, "order.refunded", second.Type)
		require.Equal(t, recordsAll, !handlingOf(t, first).At.IsZero())
		require.True(t, handlingOf(t, first).At.Before(handlingOf(t, second).At))
		require.Len(t, s.Events, 2)
		for _, e := range s.Timeline() {
			if e.Event != nil {
				require.Equal(t, e.Event.Type == "order.refunded", e.Message.Mismatch)
			}
		}

		b.exec(t, `INSERT INTO decisions (action, consumer_id, message_id, dead_letter_id) SELECT 'replay', consumer_id, message_id, id FROM dead_letters;
			DELETE FROM dead_letters`)
		require.Contains(t, fmt.Sprint(b.find(t, "evt_1").Limits), "Dead letter 1 was purged")
	}
}

// A discard of a mismatch also overwrites the time of the first handling. If that record was purged, the discard
// writes one that stands for no handling.
func TestFind_DiscardedMismatch(t *testing.T) {
	t.Parallel()

	b := setup(t)
	in, operator := b.inbox(t, "ledger", succeed, inbox.Config{}), inboxstore.New(b.Schema)
	process(t, in, paid("evt_1"), handler.Processed)
	process(t, in, reusing(1), handler.Mismatch)
	require.NoError(t, operator.Discard(t.Context(), b.Pool, 1, "ann"))

	require.Equal(t, []string{"ledger evt_1 processed", "ledger evt_1 discarded"}, states(b.find(t, "evt_1")))
	require.Zero(t, handlingOf(t, b.find(t, "evt_1").Messages[0]).At)

	b.exec(t, `DELETE FROM processed_messages; UPDATE dead_letters SET state = 'open'`)
	require.NoError(t, operator.Discard(t.Context(), b.Pool, 1, "ann"))
	require.Equal(t, []string{"ledger evt_1 discarded"}, states(b.find(t, "evt_1")))
}

// A producer sends a constant id. The history is bounded, says so, and keeps the mismatch that has had an effect.
func TestFind_ManyMismatches(t *testing.T) {
	t.Parallel()

	b := setup(t)
	in := b.inbox(t, "ledger", succeed, inbox.Config{})
	process(t, in, paid("evt_1"), handler.Processed)
	process(t, in, reusing(1), handler.Mismatch)
	_, err := in.Replay(t.Context(), 1)
	require.NoError(t, err)
	b.exec(t, `INSERT INTO dead_letters (consumer_id, message_id, message_text, reason, fingerprint)
		SELECT consumer_id, message_id, message_text, reason, n FROM dead_letters, generate_series(1, 150) AS n`)

	s := b.find(t, "evt_1")

	require.Len(t, s.Messages, 101)
	require.Equal(t, []string{"ledger evt_1 processed", "ledger evt_1 processed", "ledger evt_1 dead"}, states(s)[:3])
	require.Contains(t, fmt.Sprint(s.Limits), "reused an id with different content: at most 100 are shown")
}
