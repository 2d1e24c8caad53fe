package inbox_test

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
)

func redelivered(id string) *handler.Message {
	msg := message(id)
	msg.Origin.Redelivered = true
	return msg
}

// Case A4: during outages the journal could not record that attempts had ended,
// and the message became a dead letter "crashed". Only process crashes count.
func TestMarks_OutageIsNotACrash(t *testing.T) {
	t.Parallel()

	b := setup(t)
	proxy, pool := b.through(t, "")
	var runs atomic.Int32
	in := b.inboxOn(t, pool, "shipping", func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		if runs.Add(1) <= 3 {
			proxy.Refuse(true)
			proxy.Cut()
		}
		return effect(ctx, tx, msg)
	}, inbox.Config{})

	for range 3 {
		_, err := in.Process(t.Context(), redelivered("evt_1"))
		require.ErrorIs(t, err, inbox.ErrOutage)
		proxy.Refuse(false)
	}

	requireOutcome(t, in, redelivered("evt_1"), handler.Processed)
	require.Zero(t, b.count(t, `SELECT count(*) FROM attempt_journal`))
}

// Case A4: copies still running in this process counted as crashes, and the
// third copy became a dead letter. All copies but one are duplicates.
func TestMarks_RunningCopyIsNotACrash(t *testing.T) {
	t.Parallel()

	const copies = 4
	b := setup(t)
	var running atomic.Int32
	var done sync.WaitGroup
	defer done.Wait()
	held, release := context.WithCancel(t.Context())
	defer release()
	in := b.inbox(t, effect, inbox.Config{ID: func(msg *handler.Message) (string, error) {
		running.Add(1)
		<-held.Done()
		return msg.ID, nil
	}})
	for i := range int32(copies) {
		done.Go(func() { _, _ = in.Process(t.Context(), redelivered("evt_1")) })
		require.Eventually(t, func() bool { return running.Load() > i }, deadline, tick)
	}
	release()
	done.Wait()

	require.EqualValues(t, copies-1, in.Stats().Duplicates)
	require.Equal(t, 1, b.effects(t, "evt_1"))
	require.Empty(t, b.letters(t))
	require.Zero(t, b.count(t, `SELECT count(*) FROM attempt_journal`))
}
