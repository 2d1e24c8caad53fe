package semel_test

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/tables/activity"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/brokertest"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/kafka"
	"github.com/semel-go/semel/transports/memory"
	"github.com/semel-go/semel/transports/rabbitmq"
)

// A customer chooses the plan "pro", and then "free". The first record fails until it is stored for a retry.
// With default settings, the plan must end as "free".
func TestOrdering_RetryOnKafka(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b, topic := setup(t), brokertest.NewTopic(t, brokertest.TopicConfig{})
	_, err := b.db.Pool.Exec(t.Context(), `CREATE TABLE plans AS SELECT '' AS name`)
	require.NoError(t, err)
	var failures atomic.Int32
	b.cfg.Consumers[0].Source = topic.Source(kafka.SourceConfig{Logger: slog.New(slog.DiscardHandler)})
	b.cfg.Consumers[0].Handler = func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		if msg.ID == "pro" && failures.Add(1) <= 3 {
			return errors.New("try later")
		}
		_, err := tx.Exec(ctx, `UPDATE plans SET name = $1`, msg.ID)
		return err
	}
	for _, plan := range []string{"pro", "free"} {
		record := &kgo.Record{Key: []byte(b.db.Schema), Headers: []kgo.RecordHeader{{Key: handler.HeaderID, Value: []byte(plan)}}}
		require.NoError(t, topic.Client.ProduceSync(t.Context(), record).FirstErr())
	}

	r := b.start(t)

	testkit.Await(t, "both effects", func() bool { return r.Inbox(payments).Stats().Processed == 2 })
	require.Equal(t, 1, b.count(t, `plans WHERE name = 'free'`))
}

func topics(names ...string) handler.Source {
	return kafka.NewSource(kafka.SourceConfig{Group: "plans", Topics: names})
}

func receivedKey(msg *handler.Message) []byte { return msg.Key }

// The service chooses an ordering where the answer is clear, and otherwise asks for one.
func TestOrdering_NeedsAChoice(t *testing.T) {
	t.Parallel()

	const url = "amqp://127.0.0.1"
	tests := []struct {
		name   string
		source handler.Source
		cfg    inbox.Config
		want   string
	}{
		{name: "SeveralTopics", source: topics("orders", "payments"), want: "several topics"},
		{name: "Key", source: topics("orders"), cfg: inbox.Config{Key: receivedKey}, want: "Config.Key is set"},
		{name: "Isolation", source: topics("orders"), cfg: inbox.Config{TxOptions: pgx.TxOptions{IsoLevel: pgx.Serializable}}, want: "READ COMMITTED"},
		{
			name: "OrderedQueueWithKey", source: rabbitmq.NewSource(rabbitmq.SourceConfig{URL: url, Queue: "q", SingleActiveConsumer: true}),
			cfg: inbox.Config{Key: receivedKey}, want: "Config.Key is set",
		},
		{name: "OneTopic", source: topics("orders")},
		{name: "Strict", source: topics("orders", "payments"), cfg: inbox.Config{Ordering: inbox.Strict}},
		{name: "BestEffort", source: topics("orders", "payments"), cfg: inbox.Config{Ordering: inbox.BestEffort}},
		{name: "Serial", source: topics("orders", "payments"), cfg: inbox.Config{Serial: true, Retry: inbox.Retry{Attempts: 3}}},
		{name: "SharedQueueWithKey", source: rabbitmq.NewSource(rabbitmq.SourceConfig{URL: url, Queue: "q"}), cfg: inbox.Config{Key: receivedKey}},
		{name: "MemoryWithKey", source: memory.NewSource(memory.NewQueue("q")), cfg: inbox.Config{Key: receivedKey}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			_, err := semel.New(unconnected(t), semel.Config{Consumers: []semel.Consumer{{Name: "plans", Handler: handler.Skip, Source: tt.source, Config: tt.cfg}}})

			if tt.want == "" {
				require.NoError(t, err)
				return
			}
			for _, part := range []string{tt.want, "inbox.Strict", "inbox.BestEffort"} {
				require.ErrorContains(t, err, part)
			}
		})
	}
}

// Strict is the default, and the user has asked for no order. So messages without a key are no reason for a
// warning or an alarm, as they are if the user has written Strict.
func TestOrdering_MessagesWithoutKeys(t *testing.T) {
	t.Parallel()

	for _, ordering := range []inbox.Ordering{0, inbox.Strict} {
		t.Run(ordering.String(), func(t *testing.T) {
			t.Parallel()

			b, queue := setup(t), memory.NewQueue("plans")
			b.cfg.Consumers[0].Source, b.cfg.Consumers[0].Config.Ordering = memory.NewSource(queue), ordering
			r := b.start(t)
			for _, id := range numbered("m", activity.ManyKeyless) {
				require.NoError(t, errors.Join(queue.Publish(t.Context(), []*handler.Message{{ID: id}})...))
			}
			require.NoError(t, queue.Wait(t.Context()))
			require.NoError(t, r.stop(t))

			require.Equal(t, 1, b.count(t, `consumers WHERE settings ->> 'ordering' = 'strict'`))
			require.Equal(t, ordering == inbox.Strict, b.log.Has("no message so far has had a key"))
			require.Equal(t, ordering == inbox.Strict, b.count(t, `activity_alarms WHERE kind = 'unordered'`) > 0)
		})
	}
}

// Only the server knows the database's default isolation level. Strict cannot work above READ COMMITTED, so
// the start must offer both remedies.
func TestOrdering_DefaultIsolationOfTheDatabase(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.connect(t, func(config *pgxpool.Config) {
		config.ConnConfig.RuntimeParams["default_transaction_isolation"] = "serializable"
	})
	b.cfg.Consumers[0].Source = topics("orders")

	err := run(t, b.newService(t)).wait(t)

	require.ErrorIs(t, err, inbox.ErrIsolation)
	require.ErrorContains(t, err, "inbox.BestEffort")
}

// A wrapper hides that its source keeps the order, or how many topics it reads. The service would then choose
// the wrong default, so the source refuses to run, unless the user has chosen.
func TestOrdering_HiddenByAWrapper(t *testing.T) {
	t.Parallel()

	const choose = "Config.Ordering has no default, because the wrapper"
	silent := slog.New(slog.DiscardHandler)
	read := func(names ...string) *kafka.Source { // its invalid option ends a run that passes the check
		return kafka.NewSource(kafka.SourceConfig{Group: "plans", Topics: names, Logger: silent}, kgo.SeedBrokers())
	}
	noBroker := func(context.Context, string, string) (net.Conn, error) { return nil, errors.New("no broker") }
	queue := rabbitmq.NewSource(rabbitmq.SourceConfig{URL: "amqp://127.0.0.1", Dial: noBroker, Queue: "q", Exclusive: true, Logger: silent})
	tests := []struct {
		name      string
		source    handler.Source
		ordering  inbox.Ordering
		isRefused bool
	}{
		{name: "Order", source: struct{ handler.Source }{read("orders")}, isRefused: true},
		{name: "OrderOfAQueue", source: struct{ handler.Source }{queue}, isRefused: true},
		{name: "Topics", source: struct{ handler.OrderedSource }{read("orders", "payments")}, isRefused: true},
		{name: "OneTopic", source: struct{ handler.OrderedSource }{read("orders")}},
		{name: "Strict", source: struct{ handler.OrderedSource }{read("orders", "payments")}, ordering: inbox.Strict},
		{name: "BestEffort", source: struct{ handler.Source }{read("orders")}, ordering: inbox.BestEffort},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			b.cfg.Consumers[0].Source, b.cfg.Consumers[0].Config.Ordering = tt.source, tt.ordering
			service, err := semel.New(b.db.Pool, b.cfg)
			require.NoError(t, err)
			ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
			defer cancel()

			err = service.Run(ctx)

			require.Error(t, err)
			require.Equal(t, tt.isRefused, strings.Contains(err.Error(), choose), err)
		})
	}
}
