package repotest

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"
)

const (
	errEnded  = "transaction has already been committed or rolled back|tx is closed"
	errNoWith = "the handler has not passed its transaction on"
)

// requireRefused checks that each kind of statement fails on ctx with an error that matches want.
func requireRefused(ctx context.Context, t *testing.T, r Repository, want string) {
	t.Helper()
	_, textErr := r.Text(ctx, `SELECT 'a'`)
	_, openErr := r.Open(ctx, `SELECT 1`)
	for _, err := range []error{r.Insert(ctx, "refused"), r.Transaction(r.Add("refused"))(ctx), textErr, openErr} {
		require.Regexp(t, want, err)
	}
}

// A context that outlives its transaction does not reach the pool, unless the caller asks for that.
func testEnded(t *testing.T, s *Shop) {
	var ofHandler, ofSavepoint, ofTransaction context.Context
	afterSavepoint := func(context.Context) error {
		requireRefused(ofSavepoint, t, s.Repository, errEnded)
		return nil
	}
	require.Regexp(t, errEnded, s.Handle(t, s.Handler(InOrder(keep(&ofHandler), s.Transaction(keep(&ofSavepoint)), afterSavepoint))))
	require.NoError(t, s.Transaction(keep(&ofTransaction))(t.Context()))

	for _, ctx := range []context.Context{ofHandler, ofSavepoint, ofTransaction} {
		requireRefused(ctx, t, s.Repository, errEnded)
		require.NoError(t, s.outside(s.Add("a"), s.Transaction(s.Add("b")))(ctx))
		require.Equal(t, "ab", s.TakeRows(t))
	}
}

// A handler forgets With, or passes on the context from before it. Each kind of statement is refused, and
// fails the attempt even if the handler only logs its error.
func testWithoutWith(t *testing.T, s *Shop) {
	for name, step := range map[string]Step{
		"Insert": s.Add("a"),
		"Run":    s.Transaction(s.Add("a")),
		"Text":   func(ctx context.Context) error { _, err := s.Text(ctx, `SELECT 'a'`); return err },
		"Open":   func(ctx context.Context) error { _, err := s.Open(ctx, `SELECT 1`); return err },
	} {
		var ignored error
		failure := s.Handle(t, plain(func(ctx context.Context) error { ignored = step(ctx); return nil }))

		require.ErrorContains(t, ignored, errNoWith, name)
		require.Contains(t, failure, errNoWith, name)
	}
	require.Empty(t, s.TakeRows(t))

	// Code may build its queries before With, as long as it runs no statement on them.
	require.Empty(t, s.Handle(t, plain(func(ctx context.Context) error { s.From(ctx); return nil })))
}

// A second repository has a pool of its own. It joins the handler's transaction only after its own With.
func testOtherPool(t *testing.T, s *Shop, other Repository, want string) {
	t.Helper()
	refused := func(ctx context.Context) error {
		requireRefused(ctx, t, other, want)
		return nil
	}
	require.Contains(t, s.Handle(t, s.Handler(refused)), want)
	require.NoError(t, s.Transaction(refused)(t.Context()))
	require.Empty(t, s.TakeRows(t))

	work := InOrder(s.Add("a"), other.Add("b"), Failing(s.Transaction(other.Transaction(other.Add("c")), Refuse)))
	require.Empty(t, s.Handle(t, bothHandlers(s.Repository, other, work)))
	require.Equal(t, "ab", s.TakeRows(t))
	require.NotEmpty(t, s.Handle(t, bothHandlers(s.Repository, other, InOrder(work, Refuse))))
	require.Empty(t, s.TakeRows(t))
}

// Two databases have the same table. No write goes to the wrong one, and only the first shares the handler's fate.
func testSecondDatabase(t *testing.T, first, second *Shop) {
	t.Helper()
	require.Contains(t, first.Handle(t, first.Handler(second.Add("a"))), "for another pool")

	// The handler has forgotten With, and ignores that refusal inside a transaction of the second database.
	require.Contains(t, first.Handle(t, plain(second.outside(second.Transaction(Failing(first.Add("a")))))), "for another pool")

	work := second.outside(second.Add("b"), second.Transaction(second.Add("c"), first.Add("d")))
	require.Empty(t, first.Handle(t, first.Handler(work)))
	require.Equal(t, "d", first.TakeRows(t))
	require.Equal(t, "bc", second.TakeRows(t))

	require.NotEmpty(t, first.Handle(t, first.Handler(InOrder(work, Refuse))))
	require.Empty(t, first.TakeRows(t))
	require.Equal(t, "bc", second.TakeRows(t))
}
