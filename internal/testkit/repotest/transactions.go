package repotest

import (
	"context"
	"database/sql"
	"fmt"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
)

// The same code leaves the same rows in a handler and in HTTP code. A handler that fails afterwards leaves none.
func testTransactions(t *testing.T, s *Shop) {
	add, tx := s.Add, s.Transaction
	tests := []struct {
		name string
		work Step
		want string
	}{
		{"Statement", add("a"), "a"},
		{"Committed", tx(add("a"), tx(add("b"))), "ab"},
		{"Refused", Failing(tx(add("a"), Refuse)), ""},
		{"FailedStatement", Failing(tx(add("a"), s.addInvalid())), ""},
		{"IgnoredStatement", Failing(tx(add("a"), Failing(s.addInvalid()))), ""},
		{"Panic", Failing(tx(add("a"), func(context.Context) error { panic("bug") })), ""},
		{"CancelledBeforeStatement", Failing(s.cancelled(add("a"), add("b"))), ""},
		{"CancelledBeforeCommit", Failing(s.cancelled(add("a"), InOrder())), ""},
		{"InnerRefused", tx(add("a"), Failing(tx(add("b"), Refuse)), add("c")), "ac"},
		{"InnerCancelled", tx(add("a"), Failing(s.cancelled(add("b"), InOrder())), add("c")), "ac"},
		{"OuterRefused", Failing(tx(add("a"), tx(add("b")), Refuse)), ""},
		{"BothRefused", Failing(tx(add("a"), tx(add("b"), Refuse))), ""},
		{"ReadOnly", Failing(s.transactionWith(sql.TxOptions{ReadOnly: true}, add("a"))), ""},
		{"AfterReadOnly", InOrder(s.transactionWith(sql.TxOptions{ReadOnly: true}), add("a")), "a"},
	}
	for _, tt := range tests {
		work, want := InOrder(add("<"), tt.work, add(">")), "<"+tt.want+">"

		require.Empty(t, s.Handle(t, s.Handler(work)), tt.name)
		require.Equal(t, want, s.TakeRows(t), "%s in a handler", tt.name)

		require.Contains(t, s.Handle(t, s.Handler(InOrder(work, Refuse))), ErrRefused.Error(), tt.name)
		require.Empty(t, s.TakeRows(t), "%s in a handler that fails afterwards", tt.name)

		require.NoError(t, work(t.Context()), tt.name)
		require.Equal(t, want, s.TakeRows(t), "%s in HTTP code", tt.name)
	}
}

// Each mistake fails with the error that the guide lists, and commits nothing.
func testMistakes(t *testing.T, s *Shop) {
	var closeRows func()
	openRows := func(ctx context.Context) (err error) {
		closeRows, err = s.Open(ctx, `SELECT generate_series(1, 3)`)
		return err
	}
	closeLate := func(context.Context) error { closeRows(); return nil }
	tests := []struct {
		name string
		work Step
		want string
	}{
		{"OpenRows", InOrder(openRows, s.Add("b")), "conn busy"},
		{"OpenRowsAtUndo", InOrder(Failing(s.Transaction(openRows, Refuse)), closeLate), "do not call or defer Commit or Rollback|conn busy"},
		{"OpenRowsAtRelease", InOrder(Failing(s.Transaction(openRows)), closeLate), "do not call or defer Commit or Rollback|conn busy"},
		{"IgnoredStatement", InOrder(Failing(s.addInvalid()), s.Add("b")), "current transaction is aborted"},
		{"IgnoredLastStatement", Failing(s.addInvalid()), "transaction cannot commit"},
	}
	for _, tt := range tests {
		require.Regexp(t, tt.want, s.Handle(t, s.Handler(InOrder(s.Add("a"), tt.work))), tt.name)
		require.Empty(t, s.TakeRows(t), tt.name)
	}

	// The savepoint cannot be undone, so its write must not commit with the enclosing transaction.
	require.Error(t, s.Transaction(Failing(s.Transaction(s.Add("a"), openRows, Refuse)), closeLate)(t.Context()))
	require.Empty(t, s.TakeRows(t))
}

// A repository's transaction gets its isolation level in HTTP code. In a handler it never runs at a weaker one.
func testOptions(t *testing.T, s *Shop) {
	addLevel := func(ctx context.Context) error {
		level, err := s.Text(ctx, `SELECT current_setting('transaction_isolation')`)
		if err != nil {
			return err
		}
		return s.Insert(ctx, level)
	}
	at := func(level sql.IsolationLevel) Step {
		return s.transactionWith(sql.TxOptions{Isolation: level}, addLevel)
	}

	require.NoError(t, at(sql.LevelSerializable)(t.Context()))
	require.Equal(t, "serializable", s.TakeRows(t))

	tests := []struct {
		handler       pgx.TxIsoLevel
		repository    sql.IsolationLevel
		rows, failure string
	}{
		{handler: pgx.ReadCommitted, repository: sql.LevelReadCommitted, rows: "read committed"},
		{handler: pgx.ReadCommitted, repository: sql.LevelRepeatableRead, failure: "from read committed to repeatable read"},
		{handler: pgx.RepeatableRead, repository: sql.LevelRepeatableRead, rows: "repeatable read"},
		{handler: pgx.RepeatableRead, repository: sql.LevelSerializable, failure: "from repeatable read to serializable"},
		{handler: pgx.Serializable, repository: sql.LevelRepeatableRead, rows: "serializable"},
		{handler: pgx.Serializable, repository: sql.LevelLinearizable, failure: `no isolation level "linearizable"`},
	}
	for _, tt := range tests {
		s.config.TxOptions.IsoLevel = tt.handler

		require.Contains(t, s.Handle(t, s.Handler(at(tt.repository))), tt.failure)
		require.Equal(t, tt.rows, s.TakeRows(t), "%+v", tt)
		if tt.failure != "" {
			require.Contains(t, s.Handle(t, s.Handler(Failing(at(tt.repository)))), tt.failure, "the handler ignores the error")
		}
	}
}

// A callback runs only if its writes have committed, and then sees them. That also holds in HTTP code.
func testAfterCommit(t *testing.T, s *Shop) {
	var called []string
	addAndNote := func(name string) Step {
		return func(ctx context.Context) error {
			handler.CauseFrom(ctx).AfterCommit(func() {
				count, err := s.Text(t.Context(), `SELECT count(*)::text FROM shipments`)
				called = append(called, fmt.Sprint(name, count, err))
			})
			return s.Insert(ctx, name)
		}
	}
	tx := s.Transaction
	work := InOrder(
		Failing(tx(addAndNote("a"), tx(addAndNote("b")), Refuse)),
		tx(addAndNote("c"), Failing(tx(addAndNote("d"), Refuse)), tx(addAndNote("e"))),
	)
	want := []string{"c2<nil>", "e2<nil>"}

	require.Contains(t, s.Handle(t, s.Handler(InOrder(work, Refuse))), ErrRefused.Error())
	require.Empty(t, called)

	require.Empty(t, s.Handle(t, s.Handler(work)))
	require.Equal(t, want, called)
	require.Equal(t, "ce", s.TakeRows(t))

	called = nil
	require.NoError(t, work(t.Context()))
	require.Equal(t, want, called)

	// Here the context has no Cause, as in a transaction that the user has begun and passed to With.
	called = nil
	require.Empty(t, s.Handle(t, s.Handler(func(ctx context.Context) error {
		return Failing(tx(addAndNote("f"), Refuse))(handler.WithCause(ctx, nil))
	})))
	require.Empty(t, called)
}

// One goroutine is in Run, and then fails. Its rollback would also undo the writes of a second goroutine.
func testGoroutines(t *testing.T, s *Shop) {
	var statement, transaction error
	work := func(outer context.Context) error {
		beside := func(context.Context) error {
			done := make(chan struct{})
			go func() {
				defer close(done)
				statement, transaction = s.Add("b")(outer), s.Transaction(s.Add("c"))(outer)
			}()
			<-done
			return nil
		}
		return InOrder(Failing(s.Transaction(s.Add("a"), beside, Refuse)), s.Add("d"))(outer)
	}

	require.Contains(t, s.Handle(t, s.Handler(work)), "in use by a call of Run")
	require.Empty(t, s.TakeRows(t))

	require.NoError(t, s.Transaction(work)(t.Context()), "HTTP code may ignore a refusal")
	require.ErrorContains(t, statement, "in use by a call of Run")
	require.ErrorContains(t, transaction, "in use by a call of Run")
	require.Equal(t, "d", s.TakeRows(t))
}
