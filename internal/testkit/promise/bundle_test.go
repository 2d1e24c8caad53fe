package promise_test

import (
	"context"
	"crypto/rand"
	"log/slog"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/brokertest"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/services"
)

func TestMain(m *testing.M) {
	consumerRole.Main(handleUntilKilled)
	testkit.VerifyTestMain(m)
}

// testBundle is a schema with Semel's tables, and the user's table of invoices.
type testBundle struct{ *pgtest.DB }

func setup(t *testing.T) *testBundle {
	t.Helper()
	b := &testBundle{pgtest.New(t)}
	_, err := b.Pool.Exec(t.Context(), `CREATE TABLE invoices (n serial, message_id text NOT NULL)`)
	require.NoError(t, err)
	return b
}

// writeInvoice is the effect of a message.
func writeInvoice(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
	_, err := tx.Exec(ctx, `INSERT INTO invoices (message_id) VALUES ($1)`, msg.ID)
	return err
}

func payment(id string) *handler.Message {
	return &handler.Message{ID: id, Type: "order.paid", Payload: []byte(`{"order_id": 42}`)}
}

// invoices returns the message id of each invoice, oldest first.
func (b *testBundle) invoices(t *testing.T) []string {
	t.Helper()
	rows, _ := b.Pool.Query(t.Context(), `SELECT message_id FROM invoices ORDER BY n`)
	ids, err := pgx.CollectRows(rows, pgx.RowTo[string])
	require.NoError(t, err)
	return ids
}

func (b *testBundle) awaitInvoices(t *testing.T, n int) {
	t.Helper()
	testkit.AwaitCount(t, "the invoices", n, func() int { return min(len(b.invoices(t)), n) })
}

func (b *testBundle) consumer(t *testing.T, h handler.Func) *inbox.Inbox {
	t.Helper()
	in, err := inbox.New(b.Pool, "billing", h, consumerConfig(b.Schema))
	require.NoError(t, err)
	return in
}

func consumerConfig(schemaName string) inbox.Config {
	return inbox.Config{Schema: schemaName, Ordering: inbox.Strict, QuickDelay: time.Millisecond, Logger: slog.New(slog.DiscardHandler)}
}

// background calls run until the test ends.
func background(t *testing.T, run func(context.Context) error) {
	t.Helper()
	done := make(chan error, 1)
	go func() { done <- run(t.Context()) }()
	t.Cleanup(func() { require.NoError(t, <-done) })
}

// newTopic creates a topic with one partition, and a client that writes and reads it.
func newTopic(t *testing.T) (name string, client *kgo.Client) {
	t.Helper()
	name = "promise-" + rand.Text()
	client, err := kgo.NewClient(kgo.SeedBrokers(services.Kafka(t)...), kgo.DefaultProduceTopic(name))
	require.NoError(t, err)
	t.Cleanup(client.Close)
	admin := kadm.NewClient(client)
	require.NoError(t, brokertest.CreateTopic(t.Context(), admin, name, 1, nil))
	t.Cleanup(func() { _, _ = admin.DeleteTopic(context.Background(), name) })
	client.AddConsumeTopics(name)
	return name, client
}
