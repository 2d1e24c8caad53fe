package systemtest_test

import (
	"log/slog"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/tables/inboxstore"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/rabbitmq"
)

func (b *testBundle) pause(t *testing.T, processes ...*running) {
	t.Helper()
	_, err := inboxstore.New(b.Schema).Pause(t.Context(), b.Pool, consumer, "ann", "bad deploy")
	require.NoError(t, err)
	for _, r := range processes {
		r.awaitOperator(t)
	}
}

func (b *testBundle) resume(t *testing.T) {
	t.Helper()
	_, err := inboxstore.New(b.Schema).Resume(t.Context(), b.Pool, consumer, "ann")
	require.NoError(t, err)
}

func (r *running) awaitOperator(t *testing.T) {
	t.Helper()
	testkit.Await(t, "the operator's pause", func() bool { return slices.Contains(r.in.Stats().PausedBy, "operator") })
}

// A group is paused, and a deploy then replaces one of its two members. The records stay
// in the topic until the resume.
func TestPause_Kafka(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b, sent := setup(t, onKafka, destination{partitions: 4}), messages(0, 60)
	stays, leaves := b.start(t, effect, inbox.Config{}), b.start(t, effect, inbox.Config{})
	send(t, b.broker, sent[:20]...)
	b.awaitEffects(t, 20)

	b.pause(t, stays, leaves)
	send(t, b.broker, sent[20:]...)
	leaves.finish(t)
	joins := b.start(t, effect, inbox.Config{})
	joins.awaitOperator(t)
	require.GreaterOrEqual(t, b.broker.left(t), 40)
	require.Equal(t, 20, b.count(t))

	b.resume(t)
	b.awaitEffects(t, len(sent))
	stays.finish(t)
	joins.finish(t)
	b.requireOneEffectEach(t, ids(sent))
	require.Empty(t, b.letters(t))
}

// A paused consumer restarts more often than its queue's delivery limit allows. It fetches
// nothing meanwhile, so the broker drops no message, and their order holds.
func TestPause_RabbitMQDeliveryLimit(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	const limit = 3
	b, sent := setup(t, onRabbitMQ, destination{deliveryLimit: limit, singleActive: true}), messagesOfOneKey(12)
	log := &testkit.Log{}
	config := b.broker.sourceSpec().rabbitmq(log.Logger(slog.LevelInfo))
	config.SingleActiveConsumer, config.HoldTime = true, 100*time.Millisecond
	start := func() *running {
		return b.run(t, b.inbox(t, b.Pool, effect, inbox.Config{Ordering: inbox.Strict}), rabbitmq.NewSource(config))
	}
	r := start()
	send(t, b.broker, sent[:2]...)
	r.awaitSettled(t, 2)

	b.pause(t, r)
	send(t, b.broker, sent[2:]...)
	testkit.Await(t, "the end of the hold", func() bool { return log.Has("hold expired") })
	for range 2 * limit {
		r.finish(t)
		r = start()
		r.awaitOperator(t)
	}
	testkit.Await(t, "all messages in the queue", func() bool { return b.broker.(*queue).ready(t) >= 10 })
	require.Equal(t, 2, b.count(t))

	b.resume(t)
	b.awaitEffects(t, len(sent))
	r.finish(t)
	b.requireOrder(t, sent)
	require.Zero(t, r.in.Stats().FailedAttempts)
	require.Empty(t, b.letters(t))
}
