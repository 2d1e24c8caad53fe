package handler_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
)

func TestCause(t *testing.T) {
	t.Parallel()

	require.Nil(t, handler.CauseFrom(t.Context()))

	cause := &handler.Cause{Consumer: "shipping", Message: &handler.Message{ID: "evt_1"}}
	ctx := handler.WithCause(t.Context(), cause)
	require.Same(t, cause, handler.CauseFrom(ctx))

	var called []int
	cause.AfterCommit(func() { called = append(called, 1) })
	handler.CauseFrom(ctx).AfterCommit(func() { called = append(called, 2) })
	require.Empty(t, called)
	cause.Committed()
	require.Equal(t, []int{1, 2}, called)
	cause.Committed()
	require.Len(t, called, 2, "each function runs once")
}

// A service's method served both its handler and its HTTP code, where AfterCommit panicked.
func TestCause_AfterCommitOutsideAHandler(t *testing.T) {
	t.Parallel()

	calls := 0

	handler.CauseFrom(t.Context()).AfterCommit(func() { calls++ })

	require.Equal(t, 1, calls)
}

// A callback called a repository, which registered a callback of its own. That one was lost.
func TestCause_CallbackOfACallback(t *testing.T) {
	t.Parallel()
	cause, calls := &handler.Cause{}, 0
	cause.AfterCommit(func() { cause.AfterCommit(func() { calls++ }) })

	cause.Committed()

	require.Equal(t, 1, calls)
}

// A nested callback must not overtake those of the handler, which may release a lock that it needs.
func TestCause_NestedCallbacksRunLast(t *testing.T) {
	t.Parallel()
	cause := &handler.Cause{}
	var order []string
	cause.AfterCommit(func() {
		order = append(order, "first")
		cause.AfterCommit(func() { order = append(order, "nested") })
	})
	cause.AfterCommit(func() { order = append(order, "second") })

	cause.Committed()

	require.Equal(t, []string{"first", "second", "nested"}, order)
}

// A callback that always registered itself again kept Committed from returning.
func TestCause_EndlessCallbacks(t *testing.T) {
	t.Parallel()

	for name, copies := range map[string]int{"Once": 1, "Twice": 2} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			cause, calls, otherCalls := &handler.Cause{}, 0, 0
			var again func()
			again = func() {
				calls++
				for i := 0; i < copies && calls < 10_000; i++ { // without a bound, the test fails and does not hang
					cause.AfterCommit(again)
				}
			}
			cause.AfterCommit(again)
			cause.AfterCommit(func() { cause.AfterCommit(func() { otherCalls++ }) })

			require.PanicsWithValue(t, "handler: AfterCommit callbacks are nested more than 100 deep: a callback must not keep registering itself", cause.Committed)

			require.Equal(t, 1+99*copies, calls)
			require.Equal(t, 1, otherCalls)
		})
	}
}

// The bound limits the depth of callbacks, and not their number.
func TestCause_ManyCallbacksAtTheBound(t *testing.T) {
	t.Parallel()
	cause, calls := &handler.Cause{}, 0
	var register func(depth int)
	register = func(depth int) {
		if depth < 100 {
			cause.AfterCommit(func() { register(depth + 1) })
			return
		}
		for range 1000 {
			cause.AfterCommit(func() { calls++ })
		}
	}
	register(1)
	register(1)

	cause.Committed()

	require.Equal(t, 2000, calls)
}
