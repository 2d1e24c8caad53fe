// Package systemtest_test runs the inbox and the relay on ElasticMQ and PostgreSQL.
package systemtest_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"testing"
	"time"

	awssqs "github.com/aws/aws-sdk-go-v2/service/sqs"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/transports/sqs"
	"github.com/semel-go/semel/transports/sqs/internal/sqstest"
)

func TestMain(m *testing.M) {
	victimRole.Main(victim)
	slog.SetDefault(slog.New(slog.DiscardHandler))
	m.Run()
}

type testBundle struct {
	*pgtest.DB
	queue *sqstest.Queue

	// published counts the messages so far, and numbers them.
	published int
}

func setup(t *testing.T, spec sqstest.Spec) *testBundle {
	t.Helper()
	b := &testBundle{queue: sqstest.NewQueue(t, spec), DB: pgtest.New(t)}
	// No unique key may hide a double effect.
	_, err := b.Pool.Exec(t.Context(), "CREATE TABLE effects (seq bigserial, key text, version bigint)")
	require.NoError(t, err)
	return b
}

func effect(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
	_, err := tx.Exec(ctx, "INSERT INTO effects (key, version) VALUES ($1, $2)", string(msg.Key), msg.Version)
	return err
}

// publish sends n messages, and spreads them over the given number of keys.
func (b *testBundle) publish(t *testing.T, n, keys int) {
	t.Helper()
	var msgs []*handler.Message
	for range n {
		b.published++
		msgs = append(msgs, &handler.Message{ID: fmt.Sprint("evt_", b.published), Key: fmt.Append(nil, b.published%keys), Version: int64(b.published)})
	}
	require.NoError(t, errors.Join(QueueRelay(sqstest.Client(), b.queue.URL).Publisher.Publish(t.Context(), msgs)...))
}

func newSource(queueURL string, options ...sqstest.Option) *sqs.Source {
	return sqs.NewSource(sqstest.Client(options...), sqs.SourceConfig{QueueURL: queueURL, WaitTime: time.Second})
}

// expireEarly hides received messages only for the queue's timeout, even below the source's minimum.
// They then return soon after a kill, and sometimes while their replica still holds them.
func expireEarly() sqstest.Option {
	return sqstest.Intercept(func(in *awssqs.ReceiveMessageInput, next func() (*awssqs.ReceiveMessageOutput, error)) (*awssqs.ReceiveMessageOutput, error) {
		in.VisibilityTimeout = 0 // the SDK omits it
		return next()
	})
}

// consume runs a replica, with Strict ordering on a FIFO queue.
func consume(ctx context.Context, pool *pgxpool.Pool, schema string, source *sqs.Source, h handler.Func) error {
	// By default, a stored message waits a minute after its second kill. That is as long as a test waits.
	config := inbox.Config{Schema: schema, Workers: 4, OutageMaxDelay: time.Second, Lease: 10 * time.Second}
	if source.KeepsOrder() == nil {
		config.Ordering = inbox.Strict
	}
	in, err := inbox.New(pool, "orders", h, config)
	if err != nil {
		return err
	}
	return in.Run(ctx, source)
}

func (b *testBundle) replica(t *testing.T, pool *pgxpool.Pool, source *sqs.Source, h handler.Func) {
	start(t, func(ctx context.Context) error { return consume(ctx, pool, b.Schema, source, h) })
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

// pollDelay is long, because each look at a queue is expensive for the emulator.
const pollDelay = 100 * time.Millisecond

func await(t *testing.T, what string, reached func() bool) {
	t.Helper()
	testkit.Await(t, what, func() bool {
		time.Sleep(pollDelay)
		return reached()
	})
}

func (b *testBundle) isDrained(t *testing.T) bool {
	return b.queue.Len(t) == 0 && b.count(t, "inbox_messages") == 0
}

// awaitDrained waits in two steps, so that a failure says where a message is stuck.
func (b *testBundle) awaitDrained(t *testing.T) {
	t.Helper()
	testkit.AwaitCount(t, "messages in the queue", 0, func() int {
		time.Sleep(pollDelay)
		return b.queue.Len(t)
	})
	testkit.AwaitCount(t, "messages in the queue or the inbox", 0, func() int {
		time.Sleep(pollDelay)
		return b.queue.Len(t) + b.count(t, "inbox_messages")
	})
}

// requirePromise waits for all messages. Each must have one effect, in order on a FIFO queue.
func (b *testBundle) requirePromise(t *testing.T, fifo bool) {
	t.Helper()
	b.awaitDrained(t)
	distinct := b.count(t, "(SELECT DISTINCT version FROM effects) e")
	got, want := fmt.Sprintf("lost=%d doubled=%d", b.published-distinct, b.count(t, "effects")-distinct), "lost=0 doubled=0"
	if fifo {
		got += fmt.Sprint(" reordered=", b.count(t, "(SELECT version < lag(version) OVER (PARTITION BY key ORDER BY seq) AS late FROM effects) e WHERE late"))
		want += " reordered=0"
	}
	t.Logf("messages=%d %s", b.published, got)
	require.Equal(t, want, got, "PROMISE BROKEN")
	require.Zero(t, b.queue.DeadLetters.Len(t), "the queue's dead letters")
}
