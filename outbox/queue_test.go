package outbox_test

import (
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/outbox"
)

func TestQueue_CallerReusesItsBuffers(t *testing.T) {
	t.Parallel()

	b, batch := setup(t), &pgx.Batch{}
	event := order("1", 1)
	event.Payload, event.Headers = []byte("a"), handler.Headers{{Name: "h", Value: []byte("a")}}
	require.NoError(t, b.writer.Queue(t.Context(), batch, event))
	event.Payload[0], event.Headers[0].Value[0] = 'b', 'b'

	require.NoError(t, b.Pool.SendBatch(t.Context(), batch).Close())

	row := b.rows(t)[0]
	require.Equal(t, []string{"a", "a"}, []string{string(row.Payload), string(row.HeaderValues[0])})
}

func TestQueue_AddsNothing(t *testing.T) {
	t.Parallel()

	batch := &pgx.Batch{}

	require.NoError(t, outbox.Queue(t.Context(), batch))
	require.ErrorIs(t, outbox.Queue(t.Context(), batch, order("1", 1), outbox.Event{}), outbox.ErrBadEvent)
	require.Zero(t, batch.Len())
}

func TestQueueLock_ExcludesLock(t *testing.T) {
	t.Parallel()

	b, batch := setup(t), &pgx.Batch{}
	holder, waiter := b.begin(t), b.begin(t)
	outbox.QueueLock(batch, "order", b.Schema) // tests share the advisory locks of their database
	require.NoError(t, holder.SendBatch(t.Context(), batch).Close())
	_, err := waiter.Exec(t.Context(), `SET LOCAL lock_timeout = 1`)
	require.NoError(t, err)

	require.ErrorContains(t, outbox.Lock(t.Context(), waiter, "order", b.Schema), "55P03")
}
