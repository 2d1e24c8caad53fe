package inbox_test

import (
	"context"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
)

// Case D12: a known id with a different payload counted as a duplicate, and a
// second payment was lost (powertools-lambda-typescript#1502).
func TestProcess_SameIDOtherPayload(t *testing.T) {
	t.Parallel()

	other := func() *handler.Message {
		msg := message("evt_1")
		msg.Payload = []byte(`{"id":2}`)
		return msg
	}

	t.Run("AfterTheFirst", func(t *testing.T) {
		t.Parallel()

		b := setup(t)
		in := b.inbox(t, effect, inbox.Config{})
		_, err := in.Process(t.Context(), message("evt_1"))
		require.NoError(t, err)

		for range 3 {
			outcome, err := in.Process(t.Context(), other())
			require.NoError(t, err)
			require.Equal(t, handler.Mismatch, outcome)
		}

		letters := b.letters(t)
		require.Len(t, letters, 1, "one dead letter for each payload")
		require.Equal(t, dlq.Mismatch, letters[0].Reason)
		require.EqualValues(t, 3, letters[0].Count)
		require.Equal(t, `{"id":2}`, string(letters[0].Message.Payload))
		require.Equal(t, 1, b.effects(t, "evt_1"))
		require.Equal(t, 1, b.count(t, `SELECT count(*) FROM `+pgx.Identifier{b.Schema}.Sanitize()+`.processed_messages WHERE outcome = 1`),
			"the first message's record is unchanged")
	})

	t.Run("WhileTheFirstRuns", func(t *testing.T) {
		t.Parallel()

		b := setup(t)
		running, release := make(chan struct{}), make(chan struct{})
		in := b.inbox(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
			close(running)
			<-release
			return effect(ctx, tx, msg)
		}, inbox.Config{})
		var wg sync.WaitGroup
		wg.Go(func() {
			outcome, err := in.Process(t.Context(), message("evt_1"))
			require.NoError(t, err)
			require.Equal(t, handler.Processed, outcome)
		})
		<-running
		wg.Go(func() {
			outcome, err := in.Process(t.Context(), other())
			require.NoError(t, err)
			require.Equal(t, handler.Mismatch, outcome)
		})
		require.Eventually(t, func() bool { return in.Stats().Waiting == 1 }, deadline, tick)
		close(release)
		wg.Wait()
		require.Len(t, b.letters(t), 1)
	})

	t.Run("PolicySkip", func(t *testing.T) {
		t.Parallel()

		b := setup(t)
		in := b.inbox(t, effect, inbox.Config{Mismatch: inbox.MismatchSkip})
		_, err := in.Process(t.Context(), message("evt_1"))
		require.NoError(t, err)

		outcome, err := in.Process(t.Context(), other())

		require.NoError(t, err)
		require.Equal(t, handler.Mismatch, outcome)
		require.Empty(t, b.letters(t))
		require.Equal(t, int64(1), in.Stats().Mismatches)
	})

	t.Run("StablePartChosenByTheUser", func(t *testing.T) {
		t.Parallel()

		b := setup(t)
		in := b.inbox(t, effect, inbox.Config{
			Fingerprint: func(msg *handler.Message) []byte { return []byte(msg.Type) },
		})
		_, err := in.Process(t.Context(), message("evt_1"))
		require.NoError(t, err)

		outcome, err := in.Process(t.Context(), other())

		require.NoError(t, err)
		require.Equal(t, handler.Duplicate, outcome)
	})

	t.Run("Off", func(t *testing.T) {
		t.Parallel()

		b := setup(t)
		in := b.inbox(t, effect, inbox.Config{Fingerprint: func(*handler.Message) []byte { return nil }})
		_, err := in.Process(t.Context(), message("evt_1"))
		require.NoError(t, err)

		outcome, err := in.Process(t.Context(), other())

		require.NoError(t, err)
		require.Equal(t, handler.Duplicate, outcome)
	})
}
