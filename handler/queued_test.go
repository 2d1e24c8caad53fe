package handler_test

import (
	"context"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
)

// The transaction is nil, so any round trip would panic.
func TestQueuedJSON(t *testing.T) {
	t.Parallel()

	var got []int
	h := handler.QueuedJSON(func(_ context.Context, _ *pgx.Batch, amount int, _ *handler.Message) error {
		got = append(got, amount)
		return nil
	})

	require.NoError(t, h(t.Context(), nil, &handler.Message{Payload: []byte("30")}))
	err := h(t.Context(), nil, &handler.Message{Payload: []byte(`"thirty"`)})

	require.ErrorIs(t, err, handler.ErrUndecodable)
	require.True(t, handler.IsPermanent(err))
	require.Equal(t, []int{30}, got)
}

func TestQueued_Nil(t *testing.T) {
	t.Parallel()

	require.Panics(t, func() { handler.Queued(nil) })
	require.Panics(t, func() { handler.QueuedJSON[int](nil) })
}
