package systemtest_test

import (
	"context"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/brokertest"
	"github.com/semel-go/semel/internal/testkit/pgserver"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/kafka"
)

// Each case happens between two consumers, and loses no commit.
func TestLoss_NoFalseAlarm(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	tests := []struct {
		name    string
		happens func(t *testing.T, b *lossBundle)
		long    bool
	}{
		{name: "OffsetsMovedForward", happens: func(t *testing.T, b *lossBundle) {
			b.sendRound(t)
			b.moveOffsets(t, b.topic.Group, 2*lossRound)
			b.moveOffsets(t, b.topic.Group+".semel", 2*lossRound) // a tool may move all groups of a topic
		}},
		{name: "OlderVersion", happens: func(t *testing.T, b *lossBundle) {
			older := b.run(t, b.newInbox(t), untracked{kafka.NewSource(b.source, b.opts...)})
			b.handleRound(t)
			older.finish(t)
			require.Len(t, b.log.Lines("Kafka records did not come from kafka.Source"), 1, "a wrapper has dropped the context")
		}},
		{name: "OffsetsMovedBack", long: true, happens: func(t *testing.T, b *lossBundle) {
			b.moveOffsets(t, b.topic.Group, 1)
		}},
		{name: "Purge", long: true, happens: func(t *testing.T, b *lossBundle) {
			b.exec(t, `DELETE FROM processed_messages`)
		}},
		{name: "Rebalance", long: true, happens: func(t *testing.T, b *lossBundle) {
			b.consume(t)
			b.handleRound(t)
		}},
		{name: "AnotherDatabase", long: true, happens: func(t *testing.T, b *lossBundle) {
			b.DB = setupDatabase(t).DB
		}},
		{name: "RecreatedTopic", long: true, happens: func(t *testing.T, b *lossBundle) {
			b.recreate(t)
			b.sendRound(t)
			b.moveOffsets(t, b.topic.Group, lossRound)
		}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			if tt.long {
				services.Long(t)
			}

			b := setupLoss(t)
			r := b.consume(t)
			b.handleRound(t)
			r.finish(t)

			tt.happens(t, b)
			b.consume(t)

			b.requireNoAlarm(t)
		})
	}
}

// moveOffsets sets the offsets of a group, and keeps their metadata as some tools do.
func (b *lossBundle) moveOffsets(t *testing.T, group string, to int64) {
	t.Helper()
	commits, err := b.topic.Admin.FetchOffsets(t.Context(), group)
	require.NoError(t, err)
	moved := kadm.Offsets{}
	for partition := range int32(lossPartitions) {
		moved.Add(kadm.Offset{Topic: b.topic.Name, Partition: partition, At: to, LeaderEpoch: -1, Metadata: commits[b.topic.Name][partition].Metadata})
	}
	require.NoError(t, b.topic.Admin.CommitAllOffsets(t.Context(), group, moved))
}

// untracked is a source that writes neither rows nor marks, like that of an older version.
type untracked struct{ *kafka.Source }

// Run implements [handler.Source].
func (s untracked) Run(ctx context.Context, sink handler.Sink) error {
	bare, cancel := context.WithCancel(context.Background())
	defer cancel()
	context.AfterFunc(ctx, cancel)
	return s.Source.Run(bare, struct{ handler.Sink }{sink})
}

func TestLoss_NoAlarmAfterASafeFailover(t *testing.T) {
	t.Parallel()
	services.Long(t)

	b := setupLossPair(t, pgserver.PairConfig{})
	r := b.consume(t)
	b.handleRound(t)
	b.sendRound(t)

	b.pair.Failover(t)

	b.requireNoAlarm(t)
	b.requireRecovered(t, r)
}

// Kafka failed to take the last marks, and the partitions then stayed idle.
// The marks were never repeated, so a consumer that started after a restore noticed nothing.
func TestLoss_FailedMarksAreRepeated(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b, cluster := setupLossOnFake(t)
	var failing atomic.Bool
	cluster.ControlKey(kmsg.OffsetCommit.Int16(), func(request kmsg.Request) (kmsg.Response, error, bool) {
		cluster.KeepControl()
		req := request.(*kmsg.OffsetCommitRequest)
		if req.Group != "shipping.semel" || !failing.Load() {
			return nil, nil, false
		}
		resp := req.ResponseKind().(*kmsg.OffsetCommitResponse)
		for _, topic := range req.Topics {
			failed := kmsg.OffsetCommitResponseTopic{Topic: topic.Topic, TopicID: topic.TopicID}
			for _, p := range topic.Partitions {
				failed.Partitions = append(failed.Partitions, kmsg.OffsetCommitResponseTopicPartition{Partition: p.Partition, ErrorCode: kerr.UnknownServerError.Code})
			}
			resp.Topics = append(resp.Topics, failed)
		}
		return resp, nil, true
	})
	r := b.consume(t)
	b.handleRound(t)
	restore := b.backUp(t)
	failing.Store(true)
	b.handleRound(t)
	require.True(t, b.log.Has("could not commit to the checkpoint group"))

	failing.Store(false)

	testkit.Await(t, "the repeated marks", func() bool {
		marks, err := b.topic.Admin.FetchOffsets(t.Context(), "shipping.semel")
		return err == nil && marks["payments"][0].At == 2*lossRound && marks["payments"][1].At == 2*lossRound
	})
	r.finish(t)
	restore()
	b.awaitPause(t, lossRound, 2*lossRound, b.consume(t))
}

// setupLossOnFake makes a bundle for the group "shipping" on a fake Kafka, whose answers a test can change.
func setupLossOnFake(t *testing.T) (*lossBundle, *kfake.Cluster) {
	t.Helper()
	b := &lossBundle{testBundle: setupDatabase(t)}
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(lossPartitions, "payments"))
	require.NoError(t, err)
	t.Cleanup(cluster.Close)
	b.opts = []kgo.Opt{kgo.SeedBrokers(cluster.ListenAddrs()...)}
	client, err := kgo.NewClient(b.opts...)
	require.NoError(t, err)
	t.Cleanup(client.Close)
	address := brokertest.TopicAddress{Brokers: cluster.ListenAddrs(), Name: "payments", Group: "shipping"}
	b.topic = &topic{brokertest.Topic{TopicAddress: address, Admin: kadm.NewClient(client)}}
	b.source = kafka.SourceConfig{Group: "shipping", Topics: []string{"payments"}, Logger: b.logger()}
	return b, cluster
}
