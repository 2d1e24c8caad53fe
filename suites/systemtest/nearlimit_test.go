package systemtest_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/child"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/rabbitmq"
)

// redeliver takes the first n messages and returns them, as often as times says.
func (q *queue) redeliver(t *testing.T, n, times int) {
	t.Helper()
	total := q.ready(t)
	for range times {
		for range n {
			_, ok, err := q.Channel.Get(q.Name, false)
			require.NoError(t, err)
			require.True(t, ok)
		}
		require.NoError(t, q.Channel.Nack(0, true, true))
		testkit.Await(t, "the messages to be back", func() bool { return q.ready(t) == total })
	}
}

func (q *queue) ready(t *testing.T) int {
	t.Helper()
	state, err := q.Channel.QueueDeclarePassive(q.Name, true, false, false, false, nil)
	require.NoError(t, err)
	return state.Messages
}

// A consumer restarts repeatedly while its dependency is unavailable, and the
// broker counts each restart. The messages move to the inbox and keep their order.
func TestNearLimit_Restarts(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	const n = 12
	b := setup(t, onRabbitMQ, destination{deliveryLimit: 20, singleActive: true})
	sent := messagesOfOneKey(n)
	send(t, b.broker, sent...)
	config := b.broker.sourceSpec().rabbitmq(b.logger())
	config.SingleActiveConsumer = true
	start := func(d *dependency) *running {
		cfg := inbox.Config{Prepare: d.prepare, Gates: []*breaker.Breaker{d.breaker}, Ordering: inbox.Strict, QuickAttempts: 10}
		return b.run(t, b.inbox(t, b.Pool, effect, cfg), rabbitmq.NewSource(config))
	}
	for restarts, stored := 0, 0; stored < n; restarts++ {
		require.Less(t, restarts, 20, "the broker drops the messages next")
		d := newDependency(t)
		d.down.Store(true)
		r := start(d)
		testkit.Await(t, "a pause", func() bool {
			return r.in.Stats().Paused && (restarts < 10 || r.passed().settled == n)
		})
		r.finish(t)
		stored += r.passed().settled
	}
	require.Zero(t, b.count(t))

	start(newDependency(t))
	b.awaitEffects(t, n)
	b.requireOrder(t, sent)
	require.Empty(t, b.letters(t))
}

func messagesOfOneKey(n int) []*handler.Message {
	msgs := messages(0, n)
	for _, msg := range msgs {
		msg.Key = []byte("order-1")
	}
	return msgs
}

// Only the first message of a key was redelivered ten times and is
// stored. The later messages of the key do not overtake it, also with the
// default ordering.
func TestNearLimit_KeyFollows(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t, onRabbitMQ, destination{deliveryLimit: 20})
	sent := messagesOfOneKey(30)
	send(t, b.broker, sent...)
	b.broker.(*queue).redeliver(t, 1, 10)

	r := b.start(t, effect, inbox.Config{})

	b.awaitEffects(t, len(sent))
	b.requireOrder(t, sent)
	require.Positive(t, r.in.Stats().Stored)
}

// A message near the delivery limit crashes its process in Config.ID, before
// it can be stored. It still ends in the dead letters.
func TestNearLimit_CrashIsFound(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t, onRabbitMQ, destination{deliveryLimit: 20})
	send(t, b.broker, &handler.Message{ID: "killer", Headers: handler.Headers{{Name: killIDHeader, Value: []byte(child.ByExit)}}})
	b.broker.(*queue).redeliver(t, 1, 10)

	o := order{Source: b.broker.sourceSpec(), UsesConfigID: true}
	deaths, alive := child.RestartUntil(t, func() *child.Process { return b.spawnFor(t, o) }, func() bool { return len(b.allLetters(t)) > 0 })

	alive.Finish(t)
	require.LessOrEqual(t, deaths, 3)
	requireReason(t, b.allLetters(t)[0], dlq.Crashed, "the process died repeatedly while it was handling this message")
}

// A dependency stays unavailable while hold after hold expires. The messages
// move to the inbox before the broker drops them, and keep their order.
func TestNearLimit_HoldsExpire(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t, onRabbitMQ, destination{deliveryLimit: 20, singleActive: true})
	sent := messagesOfOneKey(12)
	send(t, b.broker, sent...)
	config := b.broker.sourceSpec().rabbitmq(b.logger())
	config.SingleActiveConsumer, config.HoldTime, config.StoreAfter = true, 100*time.Millisecond, 2
	d := newDependency(t)
	d.down.Store(true)
	cfg := inbox.Config{
		Prepare: d.prepare, Gates: []*breaker.Breaker{d.breaker}, Ordering: inbox.Strict,
		QuickAttempts: 10, QuickDelay: time.Millisecond, QuickMaxDelay: 500 * time.Millisecond,
	}
	r := b.run(t, b.inbox(t, b.Pool, effect, cfg), rabbitmq.NewSource(config))
	testkit.Await(t, "a stored message", func() bool { return r.in.Stats().Stored > 0 })

	d.down.Store(false)

	b.awaitEffects(t, len(sent))
	r.finish(t)
	b.requireOrder(t, sent)
	require.Empty(t, b.letters(t))
}

// The first message of a key is stored, and storing the second fails at first.
// The second does not overtake the first.
func TestNearLimit_FollowerIsNotStoredAtOnce(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t, onRabbitMQ, destination{deliveryLimit: 20})
	b.exec(t, `CREATE SEQUENCE inserts;
		CREATE FUNCTION delay_or_fail() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
			IF nextval('inserts') <@ int8range(2, 5) THEN RAISE disk_full; END IF;
			NEW.ready_at := NEW.ready_at + interval '1 hour';
			RETURN NEW;
		END $$;
		CREATE TRIGGER delay_or_fail BEFORE INSERT ON inbox_messages FOR EACH ROW EXECUTE FUNCTION delay_or_fail()`)
	sent := messagesOfOneKey(3)
	send(t, b.broker, sent...)
	b.broker.(*queue).redeliver(t, 1, 10)

	b.start(t, effect, inbox.Config{QuickAttempts: 2}).awaitSettled(t, len(sent))

	b.exec(t, `UPDATE inbox_messages SET ready_at = ready_at - interval '1 hour'`)
	b.awaitEffects(t, len(sent))
	b.requireOrder(t, sent)
}

// The first message of a serial consumer keeps failing through restarts.
// The healthy messages behind it return to the broker each time, which must not drop them.
func TestNearLimit_Serial(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	const n, limit = 12, 4
	b := setup(t, onRabbitMQ, destination{deliveryLimit: limit, singleActive: true})
	send(t, b.broker, messages(0, n)...)
	config := b.broker.sourceSpec().rabbitmq(b.logger())
	config.SingleActiveConsumer, config.StoreAfter = true, 2
	cfg := inbox.Config{Serial: true, MaxBatch: 1, Retry: inbox.Retry{Attempts: 10}}
	denied := func(context.Context, pgx.Tx, *handler.Message) error {
		return handler.RetryAfter(time.Hour, errors.New("permission denied"))
	}
	for restarts, stored := 0, 0; stored < n; restarts++ {
		require.LessOrEqual(t, restarts, limit, "the broker has dropped the messages")
		r := b.run(t, b.inbox(t, b.Pool, denied, cfg), rabbitmq.NewSource(config))
		testkit.Await(t, "all messages to wait", func() bool {
			s := r.in.Stats()
			return s.Stored == n || s.Stored == 0 && s.FailedAttempts == 1 && s.Waiting == n
		})
		r.finish(t)
		stored += r.passed().settled
	}
	_, err := b.Pool.Exec(t.Context(), `UPDATE inbox_messages SET ready_at = now()`)
	require.NoError(t, err)

	b.run(t, b.inbox(t, b.Pool, effect, cfg), rabbitmq.NewSource(config))

	b.awaitEffects(t, n)
	require.Empty(t, b.letters(t))
}
