package otel_test

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/outbox"
	semelotel "github.com/semel-go/semel/telemetry/otel"
	"github.com/semel-go/semel/transports/kafka"
)

// clientWatch is a hook of the Kafka clients of one publisher.
type clientWatch struct {
	open     atomic.Int64
	timeouts sync.Map // the delivery timeout of each client
}

func (w *clientWatch) OnNewClient(client *kgo.Client) {
	w.open.Add(1)
	w.timeouts.Store(client.OptValue(kgo.RecordDeliveryTimeout), true)
}

func (w *clientWatch) OnClientClosed(*kgo.Client) { w.open.Add(-1) }

// Two relays share a Kafka publisher behind wrappers. Each relay's timeout must reach the client, and the
// service must close the clients, but only after the last events.
func TestPublisher_KafkaOwnsItsClient(t *testing.T) {
	t.Parallel()

	cluster, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "order"))
	require.NoError(t, err)
	t.Cleanup(cluster.Close)
	watch := &clientWatch{}
	publisher, err := kafka.OpenPublisher(kgo.SeedBrokers(cluster.ListenAddrs()...), kgo.WithHooks(watch))
	require.NoError(t, err)
	a, b := setup(t, semelotel.Config{}), setup(t, semelotel.Config{})
	service, err := semel.New(a.NewPool(t, 8), semel.Config{
		Relays: []semel.Relay{
			{Publisher: a.tel.Publisher(publisher.To("order")), Config: outbox.RelayConfig{Schema: a.Schema, AttemptTimeout: 20 * time.Second}},
			{Publisher: a.tel.Publisher(publisher.Route(outbox.AggregateType)), Config: outbox.RelayConfig{Schema: b.Schema, AttemptTimeout: 20 * time.Second}},
		},
		ShutdownTimeout: 5 * time.Minute, Logger: quiet(),
	})
	require.NoError(t, err)

	ctx, shutDown := context.WithCancel(t.Context())
	defer shutDown()
	err = service.Run(ctx, func(ctx context.Context) error {
		defer shutDown()
		return pgx.BeginFunc(ctx, a.Pool, func(tx pgx.Tx) error {
			event := outbox.Event{AggregateType: "order", AggregateID: "7", Type: "paid"}
			if err := outbox.NewWriter(a.Schema).Write(ctx, tx, event); err != nil {
				return err
			}
			return outbox.NewWriter(b.Schema).Write(ctx, tx, event)
		})
	})

	require.NoError(t, err)
	require.Equal(t, 2.0, a.total(t, "messaging.client.sent.messages"))
	for _, tenant := range []*testBundle{a, b} {
		var published bool
		require.NoError(t, tenant.Pool.QueryRow(t.Context(), `SELECT published_at IS NOT NULL FROM outbox`).Scan(&published))
		require.True(t, published)
	}
	_, found := watch.timeouts.Load(16 * time.Second)
	require.True(t, found, "a client that fits the relays' timeout")
	require.Zero(t, watch.open.Load())
}
