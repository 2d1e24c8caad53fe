package systemtest_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/operator/outboxstore"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/brokertest"
	"github.com/semel-go/semel/outbox"
	"github.com/semel-go/semel/transports/kafka"
)

// poisonType is the type of messages that always fail.
const poisonType = "order.poisoned"

// unlessPoisoned is a handler that leaves an effect, or fails permanently.
func unlessPoisoned(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
	if msg.Type == poisonType {
		return handler.Permanent(errors.New("no such warehouse"))
	}
	return effect(ctx, tx, msg)
}

// mixed returns good and dead messages in turn, of eight keys.
func mixed(n int) (all []*handler.Message, good, dead []string) {
	all = messages(0, n)
	for i, msg := range all {
		msg.Key = fmt.Append(nil, "order-", i/2%8)
		if i%2 == 1 {
			msg.Type = poisonType
			dead = append(dead, msg.ID)
		} else {
			good = append(good, msg.ID)
		}
	}
	return all, good, dead
}

// deadTopic is the name of the topic's dead letter topic, which is not there yet.
func (tp *topic) deadTopic() string { return tp.Name + ".dead" }

// createDeadTopic makes the dead letter topic.
func (tp *topic) createDeadTopic(t *testing.T, partitions int32) {
	t.Helper()
	require.NoError(t, brokertest.CreateTopic(t.Context(), tp.Admin, tp.deadTopic(), partitions, nil))
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), waitTimeout)
		defer cancel()
		_, err := tp.Admin.DeleteTopic(ctx, tp.deadTopic())
		require.NoError(t, err)
	})
}

// publishAttempt is how long a relay's attempt may take.
const publishAttempt = 2 * time.Second

// toKafka publishes each event to the topic that its aggregate type names.
func toKafka(t *testing.T, brokers []string, opts ...kgo.Opt) handler.Publisher {
	t.Helper()
	opts = append(append(kafka.WithinAttempt(publishAttempt), kgo.SeedBrokers(brokers...)), opts...)
	client, err := kgo.NewClient(opts...)
	require.NoError(t, err)
	t.Cleanup(client.Close)
	return kafka.NewPublisher(client).Route(outbox.AggregateType)
}

// relay runs a relay while the test runs.
func (b *testBundle) relay(t *testing.T, publisher handler.Publisher) *outbox.Relay {
	t.Helper()
	return b.relayWith(t, publisher, outbox.RelayConfig{AttemptTimeout: publishAttempt})
}

// relayWith is relay with further settings.
func (b *testBundle) relayWith(t *testing.T, publisher handler.Publisher, cfg outbox.RelayConfig) *outbox.Relay {
	t.Helper()
	cfg.Schema, cfg.RetryMaxDelay, cfg.Poll, cfg.Logger = b.Schema, time.Second, 50*time.Millisecond, b.logger()
	relay, err := outbox.NewRelay(b.Pool, publisher, cfg)
	require.NoError(t, err)
	ctx, cancel := context.WithCancel(context.WithoutCancel(t.Context()))
	done := make(chan error, 1)
	go func() { done <- relay.Run(ctx) }()
	t.Cleanup(func() {
		cancel()
		require.NoError(t, <-done)
	})
	return relay
}

// events returns how many events are in each state.
func (b *testBundle) events(t *testing.T) map[outboxstore.State]int {
	t.Helper()
	rows, err := b.Pool.Query(t.Context(), `SELECT state, count(*) FROM events GROUP BY state`)
	require.NoError(t, err)
	counts := map[outboxstore.State]int{}
	var state outboxstore.State
	var n int
	_, err = pgx.ForEachRow(rows, []any{&state, &n}, func() error {
		counts[state] = n
		return nil
	})
	require.NoError(t, err)
	return counts
}

// awaitHeld waits until an event is waiting, or in quarantine, for this reason.
func (b *testBundle) awaitHeld(t *testing.T, state outboxstore.State, reason string) {
	t.Helper()
	testkit.Await(t, "an event "+string(state)+": "+reason, func() bool {
		records, err := outboxstore.New(b.Schema).List(t.Context(), b.Pool, outboxstore.Filter{State: state})
		require.NoError(t, err)
		return slices.ContainsFunc(records, func(r outboxstore.Record) bool { return strings.Contains(r.LastError, reason) })
	})
}

// requirePublishedLetters checks the dead letter topic. It must hold each dead
// message under one id, unchanged, with its origin, and in order per key.
func requirePublishedLetters(t *testing.T, client *kgo.Client, admin *kadm.Client, topic string, sent []*handler.Message, dead []string) {
	t.Helper()
	total := recordsIn(t, admin, topic)

	client.AddConsumeTopics(topic)
	ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
	defer cancel()
	var records []*kgo.Record
	for len(records) < total {
		fetches := client.PollFetches(ctx)
		require.NoError(t, fetches.Err0())
		records = append(records, fetches.Records()...)
	}
	byID := map[string]*handler.Message{}
	for _, msg := range sent {
		byID[msg.ID] = msg
	}
	var published []string
	seen := map[string]bool{}
	partitions, last := map[string]int32{}, map[string]int64{}
	for _, r := range records {
		headers := map[string]string{}
		for _, h := range r.Headers {
			require.NotContains(t, headers, h.Key)
			headers[h.Key] = string(h.Value)
		}
		if seen[headers["message-id"]] { // republished after a late confirmation on a busy machine
			continue
		}
		seen[headers["message-id"]] = true
		id, key := headers[dlq.HeaderOriginalID], string(r.Key)
		published = append(published, id)
		msg := byID[id]
		require.NotNil(t, msg, id)
		require.Equal(t, string(msg.Key), key)
		require.Equal(t, string(msg.Payload), string(r.Value))
		require.Equal(t, msg.Type, headers["message-type"])
		require.NotEqual(t, id, headers["message-id"], "the event has its own id")
		require.Equal(t, []string{consumer, "permanent", "1", "no such warehouse"},
			[]string{headers[dlq.HeaderConsumer], headers[dlq.HeaderReason], headers[dlq.HeaderAttempts], headers[dlq.HeaderError]})
		offset, err := strconv.ParseInt(headers[dlq.HeaderOriginalOffset], 10, 64)
		require.NoError(t, err)
		if p, ok := partitions[key]; ok {
			require.Equal(t, p, r.Partition, "a key has one partition")
			require.Greater(t, offset, last[key], "in source order")
		}
		partitions[key], last[key] = r.Partition, offset
	}
	require.ElementsMatch(t, dead, published)
}

// reader is a client that reads topics from their beginning.
func (tp *topic) reader(t *testing.T) *kgo.Client {
	t.Helper()
	client, err := tp.NewClient(kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()))
	require.NoError(t, err)
	t.Cleanup(client.Close)
	return client
}
