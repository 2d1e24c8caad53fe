package handler_test

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
)

type postponed = func(context.Context, pgx.Tx, []*handler.Message, []*handler.Cause) error

// collectingTx postpones calls as the transaction of a batch does.
type collectingTx struct {
	pgx.Tx
	refuses bool
	runs    []*postponed
	msgs    []*handler.Message
	causes  []*handler.Cause
}

func (tx *collectingTx) Collect(run *postponed, msg *handler.Message, cause *handler.Cause) bool {
	tx.runs, tx.msgs, tx.causes = append(tx.runs, run), append(tx.msgs, msg), append(tx.causes, cause)
	return !tx.refuses
}

// runBatch passes n messages to h, then runs the postponed function.
func runBatch(t *testing.T, h handler.Func, n int) error {
	t.Helper()
	tx := &collectingTx{}
	for i := range n {
		msg := &handler.Message{}
		require.NoError(t, h(handler.WithCause(t.Context(), &handler.Cause{Message: msg}), tx, msg))
		require.Same(t, tx.runs[0], tx.runs[i], "the engine groups messages by this pointer")
	}
	return (*tx.runs[0])(handler.WithCause(t.Context(), tx.causes[0]), tx, tx.msgs, tx.causes)
}

func TestBatch_OutsideABatch(t *testing.T) {
	t.Parallel()

	msg, refused := &handler.Message{ID: "m"}, handler.Permanent(errors.New("refused"))
	h := handler.Batch(func(_ context.Context, _ pgx.Tx, msgs []*handler.Message) error {
		require.Equal(t, []*handler.Message{msg}, msgs)
		return handler.BatchErrors{refused}
	})

	require.Equal(t, refused, h(t.Context(), nil, msg))
	require.Equal(t, refused, h(t.Context(), &collectingTx{refuses: true}, msg))
}

func TestBatch_Errors(t *testing.T) {
	t.Parallel()

	refused := errors.New("refused")
	tests := []struct {
		name     string
		returned error
		want     string
	}{
		{name: "Nil"},
		{name: "AllNil", returned: handler.BatchErrors{nil, nil}},
		{name: "Plain", returned: refused, want: "refused"},
		{name: "Second", returned: handler.BatchErrors{nil, refused}, want: "refused"},
		{name: "TooShort", returned: handler.BatchErrors{nil}, want: "1 results for 2 messages"},
		{name: "Wrapped", returned: fmt.Errorf("insert: %w", handler.BatchErrors{nil, nil}), want: "insert"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			err := runBatch(t, handler.Batch(func(context.Context, pgx.Tx, []*handler.Message) error { return tt.returned }), 2)

			if tt.want == "" {
				require.NoError(t, err)
			} else {
				require.ErrorContains(t, err, tt.want)
			}
		})
	}
}

func TestContextOf(t *testing.T) {
	t.Parallel()

	seen := 0
	h := handler.Batch(func(ctx context.Context, _ pgx.Tx, msgs []*handler.Message) error {
		require.Nil(t, handler.CauseFrom(ctx))
		require.Same(t, ctx, handler.ContextOf(ctx, &handler.Message{}))
		for _, msg := range msgs {
			require.Same(t, msg, handler.CauseFrom(handler.ContextOf(ctx, msg)).Message)
			seen++
		}
		return nil
	})

	require.NoError(t, runBatch(t, h, 3))
	require.Equal(t, 3, seen)
}
