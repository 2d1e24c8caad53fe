package jetstream_test

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/nats-io/nats.go"
	natsjs "github.com/nats-io/nats.go/jetstream"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/outbox"
	"github.com/semel-go/semel/transports/jetstream"
)

// testBundle is a broker and a database.
type testBundle struct {
	*broker
	*pgtest.DB

	// sent counts the messages and events so far, and numbers them.
	sent int
}

func setup(t *testing.T, b *broker) *testBundle {
	t.Helper()
	db := pgtest.New(t)
	// No unique key may hide a double effect.
	_, err := db.Pool.Exec(t.Context(), "CREATE TABLE effects (seq bigserial, key text, version bigint)")
	require.NoError(t, err)
	return &testBundle{broker: b, DB: db}
}

func effect(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
	_, err := tx.Exec(ctx, "INSERT INTO effects (key, version) VALUES ($1, $2)", string(msg.Key), msg.Version)
	return err
}

const keys = 20

// feed publishes n messages.
func (b *testBundle) feed(t *testing.T, n int) {
	t.Helper()
	var msgs []*handler.Message
	for range n {
		b.sent++
		msgs = append(msgs, &handler.Message{ID: fmt.Sprint("evt_", b.sent), Key: fmt.Append(nil, b.sent%keys), Version: int64(b.sent)})
	}
	b.publish(t, msgs...)
}

// write commits n events to the outbox.
func (b *testBundle) write(t *testing.T, n int) {
	t.Helper()
	var events []outbox.Event
	for range n {
		b.sent++
		events = append(events, outbox.Event{
			AggregateType: "order", AggregateID: fmt.Sprint(b.sent % keys), Type: "paid", Version: int64(b.sent), Payload: []byte("{}"),
		})
	}
	require.NoError(t, pgx.BeginFunc(t.Context(), b.Pool, func(tx pgx.Tx) error {
		return outbox.NewWriter(b.Schema).Write(t.Context(), tx, events...)
	}))
}

// runInbox runs a replica, with Strict ordering if its source keeps the order.
func runInbox(ctx context.Context, pool *pgxpool.Pool, schema string, source *jetstream.Source, h handler.Func) error {
	// By default, a stored message waits a minute after its second kill. That is as long as a test waits.
	config := inbox.Config{Schema: schema, Workers: 4, OutageMaxDelay: time.Second, Lease: 10 * time.Second}
	if source.KeepsOrder() == nil {
		config.Ordering = inbox.Strict
	}
	in, err := inbox.New(pool, "shipping", h, config)
	if err != nil {
		return err
	}
	return in.Run(ctx, source)
}

func runRelay(ctx context.Context, pool *pgxpool.Pool, schema string, publisher handler.Publisher) error {
	relay, err := outbox.NewRelay(pool, publisher, outbox.RelayConfig{Schema: schema, Lease: 3 * time.Second, AttemptTimeout: time.Second})
	if err != nil {
		return err
	}
	return relay.Run(ctx)
}

func orderedSource(url string, ordered bool, options ...nats.Option) *jetstream.Source {
	config := sourceConfig(url)
	config.Ordered = ordered
	return jetstream.NewSource(config, append(options, reconnectSoon())...)
}

func (b *testBundle) replica(t *testing.T, source *jetstream.Source, h handler.Func) {
	pool := b.NewPool(t, 6)
	start(t, func(ctx context.Context) error { return runInbox(ctx, pool, b.Schema, source, h) })
}

func (b *testBundle) relay(t *testing.T) {
	publisher := b.publisher(t)
	start(t, func(ctx context.Context) error { return runRelay(ctx, b.Pool, b.Schema, publisher) })
}

// start calls run until the test ends.
func start(t *testing.T, run func(context.Context) error) {
	ended := make(chan error, 1)
	go func() { ended <- run(t.Context()) }()
	t.Cleanup(func() { require.NoError(t, <-ended) })
}

func (b *testBundle) count(t *testing.T, rows string) (n int) {
	t.Helper()
	require.NoError(t, b.Pool.QueryRow(t.Context(), "SELECT count(*) FROM "+rows).Scan(&n))
	return n
}

// waiting counts the messages on their way, in the order in which they pass these places.
func (b *testBundle) waiting(t *testing.T) int {
	t.Helper()
	return b.count(t, "outbox WHERE published_at IS NULL") + b.unacknowledged(t) + b.count(t, "inbox_messages")
}

func (b *testBundle) awaitDrained(t *testing.T) {
	t.Helper()
	testkit.AwaitCount(t, "messages in the outbox, the stream or the inbox", 0, func() int {
		time.Sleep(pollDelay)
		return b.waiting(t)
	})
}

// requirePromise waits for all messages. Each must have one effect, in the order of its key if ordered is set.
func (b *testBundle) requirePromise(t *testing.T, ordered bool) {
	t.Helper()
	b.awaitDrained(t)
	var distinct, all int
	require.NoError(t, b.Pool.QueryRow(t.Context(), "SELECT count(DISTINCT version), count(*) FROM effects").Scan(&distinct, &all))
	got, want := fmt.Sprintf("lost=%d doubled=%d", b.sent-distinct, all-distinct), "lost=0 doubled=0"
	if ordered {
		got += fmt.Sprint(" reordered=", b.count(t, "(SELECT version < lag(version) OVER (PARTITION BY key ORDER BY seq) AS late FROM effects) e WHERE late"))
		want += " reordered=0"
	}
	t.Logf("messages=%d deliveries=%d %s", b.sent, b.consumer(t).Delivered.Consumer, got)
	require.Equal(t, want, got, "PROMISE BROKEN")
}

// The guide's relay and consumer carry events from the outbox to their effects.
func TestGuide(t *testing.T) {
	t.Parallel()

	b := setup(t, newBroker(t, natsjs.ConsumerConfig{Name: "other"}))
	require.NoError(t, CreateConsumer(t.Context(), b.admin))
	b.write(t, 60)
	consumer, relay := StreamConsumer(b.url, effect), StreamRelay(b.url)
	consumer.Config.Schema, relay.Config.Schema = b.Schema, b.Schema
	service, err := semel.New(b.Pool, semel.Config{Consumers: []semel.Consumer{consumer}, Relays: []semel.Relay{relay}})
	require.NoError(t, err)

	start(t, func(ctx context.Context) error { return service.Run(ctx) })

	b.requirePromise(t, false)
}

// A backlog waits for slow handlers much longer than AckWait. A loop on the client's Consume let the leases expire
// in its buffer, and got 568 deliveries for 300 messages.
func TestBacklogOutlastsAckWait(t *testing.T) {
	t.Parallel()

	b := setup(t, newBroker(t, natsjs.ConsumerConfig{AckWait: 2 * ackWait}))
	b.feed(t, 300)

	b.replica(t, b.source(), func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		time.Sleep(150 * time.Millisecond)
		return effect(ctx, tx, msg)
	})

	b.requirePromise(t, false)
	require.EqualValues(t, 300, b.consumer(t).Delivered.Consumer, "deliveries")
}

// Two deploys have left a message with its last delivery. The inbox stores it, although no handler finishes.
func TestStoredBeforeMaxDeliver(t *testing.T) {
	t.Parallel()

	b := setup(t, newBroker(t, natsjs.ConsumerConfig{AckWait: time.Hour, MaxDeliver: 3}))
	b.feed(t, 1)
	for range 2 {
		sink, stop := consume(t, b.source())
		sink.Next(t)
		stop()
	}
	var mayFinish atomic.Bool

	b.replica(t, b.source(), func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		if err := testkit.Poll(ctx, "the test's permission", mayFinish.Load); err != nil {
			return err
		}
		return effect(ctx, tx, msg)
	})

	await(t, "the stored message", func() bool { return b.unacknowledged(t) == 0 && b.count(t, "inbox_messages") == 1 })
	mayFinish.Store(true)
	b.requirePromise(t, false)
}

func TestMessagesWithoutID(t *testing.T) {
	t.Parallel()

	for name, fallBack := range map[string]bool{"DeadLetters": false, "FallBackToPosition": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			b := setup(t, newBroker(t, natsjs.ConsumerConfig{AckWait: time.Hour}))
			b.send(t, nil, "{}")
			b.send(t, nil, "{}")
			sink, stop := consume(t, b.source()) // as redeliveries, the equal messages could pass for copies
			sink.Next(t)
			sink.Next(t)
			stop()
			config := sourceConfig(b.url)
			config.FallBackToPosition = fallBack

			b.replica(t, jetstream.NewSource(config), effect)

			b.awaitDrained(t)
			rows := "dead_letters WHERE reason = 'bad_id' AND errors[1] LIKE '%Nats-Msg-Id%FallBackToPosition%'"
			if fallBack {
				rows = "effects"
			}
			require.Equal(t, 2, b.count(t, rows))
		})
	}
}
