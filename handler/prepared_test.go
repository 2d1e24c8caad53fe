package handler_test

import (
	"context"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
)

func mustNotPrepare(context.Context, *charge, *handler.Message) (int, error) { panic("prepare ran") }

func mustNotHandle(context.Context, pgx.Tx, *charge, int, *handler.Message) error {
	panic("handler ran")
}

// Only an inbox can leave the transaction. The tests of package inbox cover both passes.
func TestPrepared_OutsideAnInbox(t *testing.T) {
	t.Parallel()

	err := handler.Prepared(mustNotPrepare, mustNotHandle)(t.Context(), nil, &handler.Message{Payload: []byte(`{"Cents":1}`)})

	require.ErrorContains(t, err, "needs an inbox")
	require.NotErrorIs(t, err, handler.ErrNotPrepared, "middleware ignores that error")
}

func TestPrepared_NilFunction(t *testing.T) {
	t.Parallel()

	require.Panics(t, func() { handler.Prepared(nil, mustNotHandle) })
	require.Panics(t, func() { handler.Prepared(mustNotPrepare, nil) })
}
