package watermill_test

import (
	"context"
	"testing"

	"github.com/ThreeDotsLabs/watermill"
	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/ThreeDotsLabs/watermill/pubsub/gochannel"
	"github.com/jackc/pgx/v5/stdlib"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/inbox/inboxtest"
	"github.com/semel-go/semel/inbox/semelmill"
	"github.com/semel-go/semel/internal/testkit"
)

func TestGuide_Run(t *testing.T) {
	t.Parallel()

	db := inboxtest.Database(t, `CREATE TABLE shipments (body text)`)
	sqlDB := stdlib.OpenDBFromPool(db.Pool)
	t.Cleanup(func() { _ = sqlDB.Close() })
	broker := gochannel.NewGoChannel(gochannel.Config{Persistent: true, BlockPublishUntilSubscriberAck: true}, watermill.NopLogger{})
	t.Cleanup(func() { _ = broker.Close() })
	shipments := func() (n int) {
		require.NoError(t, db.Pool.QueryRow(t.Context(), `SELECT count(*) FROM shipments`).Scan(&n))
		return n
	}
	ctx, stop := context.WithCancel(t.Context())
	require.NoError(t, broker.Publish("orders", message.NewMessage("a", []byte("a"))))

	ended := make(chan error, 1)
	go func() { ended <- Run(ctx, db.Pool, sqlDB, broker, semelmill.Config{}) }()
	testkit.Await(t, "the first shipment", func() bool { return shipments() > 0 })
	require.NoError(t, broker.Publish("orders", message.NewMessage("a", []byte("a")), message.NewMessage("b", []byte("b"))))
	stop()

	require.NoError(t, <-ended)
	require.Equal(t, 2, shipments())
}

// The subscription ended, so the router's Run returned nil. The service stayed ready, and consumed nothing.
func TestGuide_RunEndsWithItsRouter(t *testing.T) {
	t.Parallel()

	db := inboxtest.Database(t, `CREATE TABLE shipments (body text)`)
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
	defer cancel()

	err := Run(ctx, db.Pool, nil, endedSubscriber{}, semelmill.Config{})

	require.ErrorContains(t, err, "the router has stopped")
}

type endedSubscriber struct{}

func (endedSubscriber) Subscribe(context.Context, string) (<-chan *message.Message, error) {
	messages := make(chan *message.Message)
	close(messages)
	return messages, nil
}

func (endedSubscriber) Close() error { return nil }
