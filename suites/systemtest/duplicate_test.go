package systemtest_test

import (
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit/services"
)

// copies is the number of times each message is sent. It is high enough to
// expose even sampled logging of duplicates.
const copies = 11

// Each duplicate logged an error, so operators disabled the alert
// (NServiceBus.Persistence.Sql#1496). Duplicates from a source log no warning.
func TestDuplicates_AreQuiet(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	eachBroker(t, func(t *testing.T, kind string) {
		b := setup(t, kind, destination{partitions: 3})
		distinct := services.Size(30, 300)
		sent := messages(0, distinct)
		for range copies {
			send(t, b.broker, sent...)
		}

		r := b.start(t, effect, inbox.Config{})
		r.awaitSettled(t, distinct*copies)
		r.finish(t)

		require.EqualValues(t, distinct, r.in.Stats().Processed)
		require.EqualValues(t, distinct*(copies-1), r.in.Stats().Duplicates)
		b.requireOneEffectEach(t, ids(sent))
		require.Empty(t, b.log.String(), "logged at Warn or above")
		require.Zero(t, b.broker.left(t))
	})
}

// Concurrent duplicates passed to Process log no warning.
func TestDuplicates_AreQuietInProcess(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setupDatabase(t)
	in := b.inbox(t, b.Pool, effect, inbox.Config{})
	distinct := services.Size(30, 300)
	sent := messages(0, distinct)
	var callers sync.WaitGroup
	faults := make(chan error, distinct*copies)
	for range copies {
		callers.Go(func() {
			for _, msg := range sent {
				outcome, err := in.Process(t.Context(), msg)
				if err != nil || (outcome != handler.Processed && outcome != handler.Duplicate) {
					faults <- err
				}
			}
		})
	}
	callers.Wait()

	require.Empty(t, faults)
	require.EqualValues(t, distinct*(copies-1), in.Stats().Duplicates)
	b.requireOneEffectEach(t, ids(sent))
	require.Empty(t, b.log.String(), "logged at Warn or above")
}
