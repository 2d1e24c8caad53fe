package adopting_test

import (
	"context"
	"errors"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/semel-go/semel/examples/adopting/after"
	"github.com/semel-go/semel/examples/adopting/before"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/brokertest"
	"github.com/semel-go/semel/internal/testkit/child"
)

// The plain loop books the first transfers, and the Semel version continues in its consumer group.
// Although that version also gets copies, the results are those of the plain loop alone.
func TestRun_SameResultsAfterCutover(t *testing.T) {
	t.Parallel()

	transfers := seededTransfers(300)
	d := newDeployment(t)

	d.consume(t, transfers[:50], d.runBefore)
	databaseURL := d.url(t)
	d.consume(t, withCopies(transfers[50:]), func(ctx context.Context) error {
		return after.Run(ctx, after.Accounts{DB: d.sqlDB}, databaseURL, d.topic.Brokers)
	})

	requireSameResults(t, plainResults(t, transfers), d.results(t, d.published(t)))
	require.Zero(t, d.count(t, `semel.dead_letters`))
}

// plainResults returns the results of the plain loop, when nothing disturbs it.
func plainResults(t *testing.T, transfers []*handler.Message) results {
	t.Helper()
	d := newDeployment(t)
	d.consume(t, transfers, d.runBefore)
	plain := d.results(t, d.published(t))
	require.NotEmpty(t, plain.refusals)
	require.NotEmpty(t, plain.events)
	return plain
}

// deployment is a bank with a Kafka in memory.
type deployment struct {
	bank
	topic *brokertest.Topic
}

func newDeployment(t *testing.T) deployment {
	t.Helper()
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "booked"))
	require.NoError(t, err)
	t.Cleanup(cluster.Close)
	address := brokertest.TopicAddress{Brokers: cluster.ListenAddrs(), Name: "transfers", Group: "bank"}
	topic, err := address.Create(t.Context(), brokertest.TopicConfig{})
	require.NoError(t, err)
	t.Cleanup(topic.Client.Close)
	return deployment{bank: newBank(t), topic: topic}
}

func (d deployment) runBefore(ctx context.Context) error {
	return before.Run(ctx, before.Accounts{DB: d.sqlDB}, d.topic.Brokers)
}

// consume sends msgs, and runs a version of the service until it has acknowledged them.
func (d deployment) consume(t *testing.T, msgs []*handler.Message, run func(context.Context) error) {
	t.Helper()
	require.NoError(t, errors.Join(d.topic.Publish(t.Context(), msgs)...))
	stop := start(t, run)
	defer stop()
	ctx, cancel := context.WithTimeout(t.Context(), child.Timeout)
	defer cancel()
	require.NoError(t, testkit.Poll(ctx, "the last offset", func() bool {
		waiting, err := d.topic.Waiting(ctx)
		return err == nil && waiting == 0
	}))
}

// published returns the values on the topic "booked", by key.
func (d deployment) published(t *testing.T) map[string][]string {
	t.Helper()
	left, err := brokertest.CountRecords(t.Context(), d.topic.Admin, "booked")
	require.NoError(t, err)
	reader, err := d.topic.NewClient(kgo.ConsumeTopics("booked"))
	require.NoError(t, err)
	defer reader.Close()
	events := map[string][]string{}
	for left > 0 {
		fetches := reader.PollFetches(t.Context())
		require.NoError(t, fetches.Err())
		for _, record := range fetches.Records() {
			events[string(record.Key)] = append(events[string(record.Key)], string(record.Value))
			left--
		}
	}
	return events
}
