package inboxkit

import (
	"crypto/rand"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
)

// AcceptFunc passes one message to an inbox and returns its outcome.
type AcceptFunc func(*testing.T, *Bundle, *inbox.Inbox, *handler.Message) handler.Outcome

// WaysToAccept returns each method that takes a message from its caller, by name.
func WaysToAccept() map[string]AcceptFunc {
	return map[string]AcceptFunc{
		"ProcessBatch": func(t *testing.T, _ *Bundle, in *inbox.Inbox, msg *handler.Message) handler.Outcome {
			t.Helper()
			return ProcessAll(t, in, msg, Message(rand.Text()))[0] // the neighbour allows a batch
		},
		"Store": func(t *testing.T, _ *Bundle, in *inbox.Inbox, msg *handler.Message) handler.Outcome {
			t.Helper()
			outcome, err := in.Store(t.Context(), msg)
			require.NoError(t, err)
			return outcome
		},
		"StoreAll": func(t *testing.T, _ *Bundle, in *inbox.Inbox, msg *handler.Message) handler.Outcome {
			t.Helper()
			outcomes, err := in.StoreAll(t.Context(), []*handler.Message{msg})
			require.NoError(t, err)
			return outcomes[0]
		},
		"StoreTx": func(t *testing.T, b *Bundle, in *inbox.Inbox, msg *handler.Message) (outcome handler.Outcome) {
			t.Helper()
			require.NoError(t, pgx.BeginFunc(t.Context(), b.Pool, func(tx pgx.Tx) (err error) {
				outcome, err = in.StoreTx(t.Context(), tx, msg)
				return err
			}))
			return outcome
		},
	}
}

// RequireOutcome passes a message to Process, and requires its outcome.
func RequireOutcome(t *testing.T, in *inbox.Inbox, msg *handler.Message, want handler.Outcome) {
	t.Helper()
	outcome, err := in.Process(t.Context(), msg)
	require.NoError(t, err)
	require.Equal(t, want, outcome)
}

// RequireReplayed replays a dead letter, and requires its outcome.
func RequireReplayed(t *testing.T, in *inbox.Inbox, letterID int64, want handler.Outcome) {
	t.Helper()
	outcome, err := in.Replay(t.Context(), letterID)
	require.NoError(t, err)
	require.Equal(t, want, outcome)
}

// RequireNothingSpent requires that there are no failed attempts or dead
// letters.
func (b *Bundle) RequireNothingSpent(t *testing.T, in *inbox.Inbox) {
	t.Helper()
	require.Zero(t, in.Stats().FailedAttempts)
	require.Zero(t, b.Count(t, `SELECT count(*) FROM inbox_messages WHERE attempts > 0 OR first_failed_at IS NOT NULL`))
	require.Empty(t, b.Letters(t))
}

// InboxRows returns the number of rows in the inbox.
func (b *Bundle) InboxRows(t *testing.T) int {
	t.Helper()
	return b.Count(t, `SELECT count(*) FROM inbox_messages`)
}
