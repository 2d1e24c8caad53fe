package systemtest_test

import (
	"context"
	"log/slog"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/brokertest"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/rabbitmq"
)

// After a broker restart, a consumer stalled but reported itself
// healthy (watermill#262). Here a real RabbitMQ is killed. Messages are at
// every stage: unpublished, queued, prefetched, running, and committed but
// unacknowledged.
func TestRestart_OfRabbitMQ(t *testing.T) {
	t.Parallel()
	services.Long(t)

	const before, after = 300, 100
	node := brokertest.NewRabbitMQNode(t)
	b := setupDatabase(t)
	queue := newQueueOn(t, node.URL, b.logger())
	node.Remember(t)
	b.broker = queue
	sent := messages(0, before+after)
	send(t, queue, sent[:before]...)
	running, release := make(chan struct{}, 2*len(sent)), make(chan struct{})
	source := rabbitmq.NewSource(queue.sourceSpec().rabbitmq(b.logger()))
	r := b.run(t, b.inbox(t, b.Pool, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		running <- struct{}{}
		<-release
		return effect(ctx, tx, msg)
	}, inbox.Config{}), source)
	testkit.Await(t, "running and waiting messages", func() bool { return len(running) == workers && r.inFlight() > workers })

	node.Kill(t)
	testkit.Await(t, "the consumer to notice", func() bool { return source.Stats().State == rabbitmq.Connecting })
	close(release)
	b.awaitEffects(t, workers)
	published := make(chan struct{})
	go func() {
		defer close(published)
		queue.publishUntilConfirmed(t.Context(), sent[before:])
	}()
	tried := source.Stats().Failures
	testkit.Await(t, "the consumer to try again", func() bool { return source.Stats().Failures > tried })
	require.False(t, b.log.Has("dead-lettered"))
	node.Start(t)
	select {
	case <-published:
	case <-time.After(waitTimeout):
		require.FailNow(t, "the pending messages were not published", "%v", queue.Stats().LastError)
	}

	b.awaitEffects(t, len(sent))
	require.Equal(t, rabbitmq.Consuming, source.Stats().State)
	testkit.Await(t, "the unacknowledged messages to be redelivered", func() bool { return r.in.Stats().Duplicates >= workers })
	r.finish(t)
	require.NoError(t, queue.Connect())
	b.consumeRest(t)
	b.requireOneEffectEach(t, ids(sent))
	require.Zero(t, r.in.Stats().FailedAttempts)
	require.Empty(t, b.letters(t))
}

// newQueueOn makes a queue on a node that will be killed.
func newQueueOn(t *testing.T, url string, logger *slog.Logger) *queue {
	t.Helper()
	address := brokertest.QueueAddress{URL: url, Name: "semel-restart"}
	q, err := address.Create(brokertest.QueueConfig{Publisher: rabbitmq.PublisherConfig{Logger: logger}})
	require.NoError(t, err)
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), waitTimeout)
		defer cancel()
		require.NoError(t, q.Disconnect(ctx))
	})
	return &queue{q}
}

// publishUntilConfirmed publishes until the broker has confirmed all, as an
// outbox does.
func (q *queue) publishUntilConfirmed(ctx context.Context, msgs []*handler.Message) {
	for len(msgs) > 0 && ctx.Err() == nil {
		var left []*handler.Message
		for i, err := range q.Publish(ctx, msgs) {
			if err != nil {
				left = append(left, msgs[i])
			}
		}
		msgs = left
	}
}
