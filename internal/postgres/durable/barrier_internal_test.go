package durable

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"
)

// Callers that arrive during a commit need a later one, and share it.
// A commit that fails proves nothing for them.
func TestCommitQueue_SharesOnlyALaterCommit(t *testing.T) {
	t.Parallel()

	synctest.Test(t, func(t *testing.T) {
		q := &commitQueue{lock: make(chan struct{}, 1)}
		answers, results := make(chan error), make(chan error, 5)
		wait := func(ctx context.Context) {
			go func() { results <- q.await(ctx, func() error { return <-answers }) }()
			synctest.Wait()
		}
		answer := func(err error) {
			answers <- err
			synctest.Wait()
		}
		for range 5 {
			wait(t.Context())
		}

		answer(nil)
		require.Len(t, results, 1, "the first commit began before the other callers")
		require.NoError(t, <-results)

		refused := errors.New("refused")
		answer(refused)
		require.Len(t, results, 1)
		require.ErrorIs(t, <-results, refused)

		impatient, cancel := context.WithCancel(t.Context())
		wait(impatient)
		cancel()
		require.ErrorIs(t, <-results, context.Canceled)

		answer(nil)
		require.Len(t, results, 3, "one commit serves all who waited before it began")
		require.NoError(t, errors.Join(<-results, <-results, <-results))
	})
}
