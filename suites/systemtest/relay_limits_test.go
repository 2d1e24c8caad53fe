package systemtest_test

import (
	"context"
	"crypto/rand"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/semel-go/semel/internal/operator/outboxstore"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/brokertest"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/outbox"
	"github.com/semel-go/semel/transports/kafka"
)

// writeBacklog commits n events of 5 kB that do not compress, in 20 aggregates.
func (b *testBundle) writeBacklog(t *testing.T, aggregateType string, n int) {
	t.Helper()
	events := make([]outbox.Event, n)
	for i := range events {
		events[i] = outbox.Event{AggregateType: aggregateType, AggregateID: strconv.Itoa(i % 20), Type: "Changed", Payload: make([]byte, 5000)}
		_, _ = rand.Read(events[i].Payload)
	}
	require.NoError(t, pgx.BeginFunc(t.Context(), b.Pool, func(tx pgx.Tx) error {
		return outbox.NewWriter(b.Schema).Write(t.Context(), tx, events...)
	}))
}

// recordsIn counts the records of a topic.
func recordsIn(t *testing.T, admin *kadm.Client, topic string) int {
	t.Helper()
	n, err := brokertest.CountRecords(t.Context(), admin, topic)
	require.NoError(t, err)
	return n
}

// limitProducer sets a quota in bytes per second, for a new client id that it returns.
func limitProducer(t *testing.T, admin *kadm.Client, rate float64) (clientID string) {
	t.Helper()
	clientID = "limited-" + rand.Text()
	alter := func(ctx context.Context, op kadm.AlterClientQuotaOp) {
		altered, err := admin.AlterClientQuotas(ctx, []kadm.AlterClientQuotaEntry{{
			Entity: kadm.ClientQuotaEntity{{Type: "client-id", Name: &clientID}}, Ops: []kadm.AlterClientQuotaOp{op},
		}})
		require.NoError(t, err)
		require.NoError(t, altered[0].Err)
	}
	alter(t.Context(), kadm.AlterClientQuotaOp{Key: "producer_byte_rate", Value: rate})
	t.Cleanup(func() { alter(context.Background(), kadm.AlterClientQuotaOp{Key: "producer_byte_rate", Remove: true}) })
	return clientID
}

// Kafka's quota delayed each batch beyond the attempt's timeout. The relay
// spent the whole quota on copies of one batch, and the backlog never shrank.
func TestRelay_KafkaQuota(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	// Kafka lets the bytes of ten seconds pass at once. Each later batch waits half a second.
	const rate, batch, attempt = 100_000, 10, 200 * time.Millisecond
	backlog := services.Size(220, 600)
	b := setup(t, onKafka, destination{partitions: 3})
	topic := b.broker.(*topic)
	opts := append(kafka.WithinAttempt(attempt), kgo.SeedBrokers(topic.Brokers...), kgo.ClientID(limitProducer(t, topic.Admin, rate)))
	client, err := kgo.NewClient(opts...)
	require.NoError(t, err)
	t.Cleanup(client.Close)
	b.writeBacklog(t, "order", backlog)

	relay := b.relayWith(t, kafka.NewPublisher(client).To(topic.Name), outbox.RelayConfig{Batch: batch, AttemptTimeout: attempt})

	// A new quota takes effect after a while, and a slow start adds to the allowance.
	// So the backlog grows until the quota has made an attempt time out.
	testkit.Await(t, "all published despite the quota, or too many copies", func() bool {
		done := b.events(t)[outboxstore.StatePublished] == backlog
		if done && relay.Stats().Outages == 0 {
			b.writeBacklog(t, "order", 4*batch)
			backlog, done = backlog+4*batch, false
		}
		return done || recordsIn(t, topic.Admin, topic.Name) > backlog
	})
	require.Equal(t, backlog, recordsIn(t, topic.Admin, topic.Name), "each event is written once")
	require.Equal(t, backlog, b.events(t)[outboxstore.StatePublished])
}

// A relay started before its Write ACL was granted, and Kafka refused its producer id.
// The first events were quarantined, and the client kept the refusal until a restart.
func TestRelay_KafkaACLGrantedLater(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	tests := []struct {
		name    string
		atStart kadm.ACLOperation
	}{
		{name: "MayDescribe", atStart: kadm.OpDescribe},
		{name: "MayNotDescribe", atStart: kadm.OpDescribeConfigs},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			const topic, backlog = "order", 30
			as := func(user string) kgo.Opt { return kgo.SASL(plain.Auth{User: user, Pass: user}.AsMechanism()) }
			cluster, err := kfake.NewCluster(kfake.EnableSASL(), kfake.EnableACLs(), kfake.SeedTopics(2, topic),
				kfake.Superuser("PLAIN", "admin", "admin"), kfake.User("PLAIN", "relay", "relay"))
			require.NoError(t, err)
			t.Cleanup(cluster.Close)
			admin, err := kadm.NewOptClient(kgo.SeedBrokers(cluster.ListenAddrs()...), as("admin"))
			require.NoError(t, err)
			t.Cleanup(admin.Close)
			grant := func(op kadm.ACLOperation) {
				_, err := admin.CreateACLs(t.Context(),
					kadm.NewACLs().Topics(topic).Operations(op).Allow("User:relay").AllowHosts("*").ResourcePatternType(kadm.ACLPatternLiteral))
				require.NoError(t, err)
			}
			grant(tt.atStart)
			b := setupDatabase(t)
			b.writeBacklog(t, topic, backlog)
			b.relay(t, toKafka(t, cluster.ListenAddrs(), as("relay")))
			testkit.Await(t, "the refusal is logged", func() bool { return strings.Contains(b.log.String(), "AUTHORIZATION_FAILED") })

			grant(kadm.OpWrite)

			testkit.Await(t, "all published, or one quarantined", func() bool {
				events := b.events(t)
				return events[outboxstore.StatePublished] == backlog || events[outboxstore.StateQuarantined] > 0
			})
			require.Equal(t, map[outboxstore.State]int{outboxstore.StatePublished: backlog}, b.events(t))
			require.Equal(t, backlog, recordsIn(t, admin, topic))
		})
	}
}
