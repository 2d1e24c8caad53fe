package rabbitmq_test

import (
	"context"
	"sync"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/brokertest"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/rabbitmq"
)

// A quorum queue confirms nothing, and more than a window of its messages keep coming.
// Those for another queue pass, large ones too. When the queue recovers, its own pass again.
func TestPublisher_SilentQueue(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	node := brokertest.NewRabbitMQNode(t)
	p := (&testBundle{url: node.URL}).newPublisher(t, rabbitmq.PublisherConfig{
		RoutingKey: func(msg *handler.Message) string { return msg.Type }, RequestTimeout: testkit.ShortTimeout,
	})
	for _, name := range []string{"silent", "healthy"} {
		queue, err := brokertest.QueueAddress{URL: node.URL, Name: name}.Create(brokertest.QueueConfig{Arguments: amqp.Table{"x-queue-type": "quorum"}})
		require.NoError(t, err)
		require.NoError(t, queue.Disconnect(t.Context()))
	}
	publish := func(ctx context.Context, queue string, size int) bool {
		ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
		defer cancel()
		return publishOne(ctx, p, &handler.Message{Type: queue, Payload: make([]byte, size)}) == nil
	}
	testkit.Await(t, "a first confirm", func() bool { return publish(t.Context(), "silent", 1) })
	node.Control(t, "eval", "sys:suspend('%2F_silent').")
	var senders sync.WaitGroup
	defer senders.Wait()
	sending, stop := context.WithCancel(t.Context())
	defer stop()
	for range 600 {
		senders.Go(func() {
			for sending.Err() == nil {
				publish(sending, "silent", 1)
				time.Sleep(time.Second)
			}
		})
	}
	require.False(t, publish(t.Context(), "silent", 1))

	// A few messages pass after each reconnection anyway, so only an unbroken series shows isolation.
	testkit.Await(t, "a series of confirms of the healthy queue", func() bool {
		for n := range 500 {
			if !publish(t.Context(), "healthy", 200*n) {
				return false
			}
		}
		return true
	})

	stop()
	node.Control(t, "eval", "sys:resume('%2F_silent').")
	testkit.Await(t, "a confirm of the recovered queue", func() bool { return publish(t.Context(), "silent", 1) })
}
