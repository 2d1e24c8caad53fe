package watermill_test

import (
	"context"
	"net/url"
	"slices"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/brokertest"
	"github.com/semel-go/semel/internal/testkit/child"
	"github.com/semel-go/semel/internal/testkit/faultproxy"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/services"
)

// testBundle is a broker, a database behind a proxy, and the shipments that they must end with.
type testBundle struct {
	broker
	t     *testing.T
	db    *pgtest.DB
	proxy *faultproxy.Proxy
	log   testkit.Log // of all children
	want  []string
}

func setup(t *testing.T, br broker) *testBundle {
	t.Helper()
	b := &testBundle{broker: br, t: t, db: pgtest.New(t)}
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("%.10000s", &b.log)
		}
	})
	b.exec(`CREATE TABLE shipments (id text NOT NULL); CREATE TABLE gate (); CREATE SEQUENCE looks`)
	database, err := url.Parse(b.db.URL)
	require.NoError(t, err)
	b.proxy = faultproxy.New(t, database.Host)
	database.Host = b.proxy.Addr()
	b.Database, b.Schema = database.String(), b.db.Schema
	return b
}

func onEachBroker(t *testing.T, deadline time.Duration, test func(*testing.T, *testBundle)) {
	for name, newBroker := range map[string]newBrokerFunc{"Kafka": newKafka, "RabbitMQ": newRabbitMQ, "NATS": newNATS} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			test(t, setup(t, newBroker(t, deadline)))
		})
	}
}

func (b *testBundle) spawn() *child.Process {
	cmd := consumerRole.Command(context.Background(), b.settings)
	cmd.Stderr = &b.log
	p, err := child.Start(cmd)
	require.NoError(b.t, err)
	b.t.Cleanup(p.Kill)
	return p
}

// requireStopped checks the result of a child that got SIGTERM while it had messages. Watermill's subscriber to
// NATS closes its channel while its callback may still send, so that process can panic. It must lose nothing.
func (b *testBundle) requireStopped(err error) {
	b.t.Helper()
	if b.NATS == "" || !b.log.Has("panic: send on closed channel") || !b.log.Has("nats.(*Subscriber).processMessage") {
		require.NoError(b.t, err)
	}
}

// spawnAndAwait returns a child that has handled a message.
func (b *testBundle) spawnAndAwait() *child.Process {
	p := b.spawn()
	b.order("first", "")
	b.awaitShipments()
	b.awaitAcknowledgements()
	return p
}

func (b *testBundle) publish(id, payload string) {
	require.NoError(b.t, b.publisher.Publish(b.Topic, message.NewMessage(id, []byte(payload))))
}

// order publishes a message that must take effect once.
func (b *testBundle) order(id, payload string) {
	b.publish(id, payload)
	b.want = append(b.want, id)
}

func (b *testBundle) orderMany(prefix string, n int) {
	for i := range n {
		b.order(prefix+strconv.Itoa(i), "")
	}
}

func (b *testBundle) exec(statement string) {
	_, err := b.db.Pool.Exec(b.t.Context(), statement)
	require.NoError(b.t, err)
}

func (b *testBundle) texts(query string) []string {
	rows, _ := b.db.Pool.Query(b.t.Context(), query)
	texts, err := pgx.CollectRows(rows, pgx.RowTo[string])
	require.NoError(b.t, err)
	return texts
}

func (b *testBundle) shipped() int { return len(b.texts(`SELECT DISTINCT id FROM shipments`)) }

func (b *testBundle) letters() []string { return b.texts(`SELECT message || ' ' || reason FROM dead`) }

func (b *testBundle) awaitShipments() {
	b.t.Helper()
	testkit.AwaitCount(b.t, "all shipments", len(b.want), b.shipped)
}

func (b *testBundle) awaitAcknowledgements() {
	b.t.Helper()
	testkit.AwaitCount(b.t, "all acknowledgements", 0, func() int {
		n, err := b.waiting(b.t.Context())
		require.NoError(b.t, err)
		return n
	})
}

// awaitGate waits until the handler of a gated message runs.
func (b *testBundle) awaitGate() {
	b.t.Helper()
	testkit.Await(b.t, "a running handler", func() bool { return len(b.texts(`SELECT '' FROM looks WHERE is_called`)) > 0 })
}

func (b *testBundle) beginOutage() {
	b.proxy.Refuse(true)
	b.proxy.Cut()
}

// finish stops p when the broker is empty, and requires each effect once.
func (b *testBundle) finish(p *child.Process, letters ...string) {
	b.t.Helper()
	b.awaitShipments()
	b.order("last", "") // RabbitMQ delivers it after all copies
	b.awaitShipments()
	b.awaitAcknowledgements()
	testkit.Await(b.t, "all dead letters", func() bool { return len(b.letters()) >= len(letters) })
	p.Finish(b.t)
	b.awaitAcknowledgements()
	require.ElementsMatch(b.t, b.want, b.texts(`SELECT id FROM shipments`))
	require.ElementsMatch(b.t, letters, b.letters())
}

// The failing message has more attempts than the quick ones, so its last ones run without a delivery.
func TestCopiesAndPoison(t *testing.T) {
	t.Parallel()

	onEachBroker(t, 0, func(_ *testing.T, b *testBundle) {
		b.order("a", "")
		b.publish("a", "")
		b.publish("a", "other")
		b.publish("poison", failing)
		b.orderMany("b", 20)

		b.finish(b.spawn(), "a mismatch", "poison exhausted")
	})
}

// A producer aborts one Kafka transaction, and commits the next. Only the committed record takes effect.
func TestAbortedKafkaTransaction(t *testing.T) {
	t.Parallel()

	b := setup(t, newKafka(t, 0))
	producer, err := kgo.NewClient(kgo.SeedBrokers(b.Kafka...), kgo.TransactionalID(b.Group), kgo.DefaultProduceTopic(b.Topic))
	require.NoError(t, err)
	defer producer.Close()
	transaction := func(id string, end kgo.TransactionEndTry) {
		record := &kgo.Record{Value: []byte{}, Headers: []kgo.RecordHeader{{Key: "_watermill_message_uuid", Value: []byte(id)}}}
		require.NoError(t, producer.BeginTransaction())
		require.NoError(t, producer.ProduceSync(t.Context(), record).FirstErr())
		require.NoError(t, producer.EndTransaction(t.Context(), end))
	}
	transaction("aborted", kgo.TryAbort)
	transaction("committed", kgo.TryCommit)

	p := b.spawn()
	testkit.Await(t, "the committed record", func() bool { return slices.Contains(b.texts(`SELECT id FROM shipments`), "committed") })
	p.Finish(t)

	require.Equal(t, []string{"committed"}, b.texts(`SELECT id FROM shipments`))
}

func TestMessageThatCrashesTheProcess(t *testing.T) {
	t.Parallel()

	onEachBroker(t, 0, func(t *testing.T, b *testBundle) {
		b.publish("poison", crashing)
		b.orderMany("a", 5)

		_, p := child.RestartUntil(t, b.spawn, func() bool { return len(b.letters()) > 0 })

		b.finish(p, "poison crashed")
	})
}

func TestDeployDuringAHandler(t *testing.T) {
	t.Parallel()

	onEachBroker(t, 0, func(t *testing.T, b *testBundle) {
		b.order("running", gated)
		b.orderMany("behind", 20)
		old := b.spawn()
		b.awaitGate()

		require.NoError(t, old.Signal(syscall.SIGTERM))
		testkit.Never(t, "a shipment before the gate opens", time.Second, func() bool { return b.shipped() > 0 })
		b.exec(`INSERT INTO gate DEFAULT VALUES`)
		err := old.Wait()
		b.requireStopped(err)
		if err == nil {
			require.Equal(t, 1, b.shipped(), "the running handler must finish, and no other may start")
		}

		b.finish(b.spawn())
	})
}

// The old process can settle nothing, so the broker must keep all messages. On NATS, that needs ManualAck.
func TestDeployDuringAnOutage(t *testing.T) {
	t.Parallel()

	onEachBroker(t, 0, func(t *testing.T, b *testBundle) {
		old := b.spawnAndAwait()
		b.order("running", gated)
		b.orderMany("behind", 20)
		b.awaitGate()

		b.beginOutage()
		b.requireStopped(old.Terminate(t))
		b.exec(`INSERT INTO gate DEFAULT VALUES`)
		b.proxy.Refuse(false)

		b.finish(b.spawn())
	})
}

func TestKills(t *testing.T) {
	t.Parallel()

	onEachBroker(t, 0, func(t *testing.T, b *testBundle) {
		b.order("running", gated)
		p := b.spawn()
		b.awaitGate()
		p.Kill()
		b.exec(`INSERT INTO gate DEFAULT VALUES`)

		for round := range services.Size(2, 6) {
			before, prefix := len(b.want), strconv.Itoa(round)+"-"
			b.orderMany(prefix, 100)
			for _, id := range b.want[before:] {
				b.publish(id, "")
			}
			p = b.spawn()
			testkit.Await(t, "some new shipments", func() bool { return b.shipped() > before+10 })
			p.Kill()
		}

		b.finish(b.spawn())
	})
}

// In the long run, NATS has its default deadline, and the outage lasts 70 s.
func TestOutageBeyondTheDeadline(t *testing.T) {
	t.Parallel()

	onEachBroker(t, services.Size(testkit.ShortTimeout, 30*time.Second), outageBeyondTheDeadline)
}

// Without ManualAck, the client acknowledges a message at the subscriber's deadline. The process must not drop it.
func TestOutageBeyondTheDeadline_WithoutManualAck(t *testing.T) {
	t.Parallel()

	b := setup(t, newNATS(t, services.Size(testkit.ShortTimeout, 30*time.Second)))
	b.WithoutManualAck = true

	outageBeyondTheDeadline(t, b)
}

func outageBeyondTheDeadline(t *testing.T, b *testBundle) {
	p := b.spawnAndAwait()

	b.beginOutage()
	b.orderMany("a", 10)
	b.outlastDeadline()
	require.Equal(t, 1, b.shipped())
	b.proxy.Refuse(false)

	b.finish(p)
}

// When RabbitMQ cancels a consumer, as for a deleted queue, the subscriber reads an empty delivery.
// That must not become a dead letter.
func TestRabbitMQ_CancelledConsumer(t *testing.T) {
	t.Parallel()

	b := setup(t, newRabbitMQ(t, 0))
	p := b.spawnAndAwait()
	queue := brokertest.Queue{QueueAddress: brokertest.QueueAddress{URL: b.RabbitMQ, Name: b.Topic}}
	require.NoError(t, queue.Connect())
	t.Cleanup(func() { _ = queue.Conn.Close() })

	_, err := queue.Channel.QueueDelete(b.Topic, false, false, false)
	require.NoError(t, err)
	testkit.Await(t, "a new subscription", func() bool {
		state, err := queue.Channel.QueueDeclare(b.Topic, true, false, false, false, b.queueArguments())
		require.NoError(t, err)
		return state.Consumers > 0
	})

	b.finish(p)
}
