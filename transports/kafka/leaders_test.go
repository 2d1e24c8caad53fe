package kafka_test

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/kafka"
)

// One of four partitions has no leader. After its first timeout its messages fail at once, so
// that no call waits for them. They pass again when it has a leader.
func TestPublisher_PartitionWithoutALeader(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t, 4)
	// The client sends a record without a leader to its first broker, which must refuse it without naming a leader.
	require.NoError(t, b.cluster.MoveTopicPartition(b.topic, 0, 1))
	withoutHints := kgo.MaxVersions(kversion.V3_6_0())
	request := kmsg.NewPtrMetadataRequest()
	request.Topics = []kmsg.MetadataRequestTopic{{Topic: &b.topic}}
	metadata, err := request.RequestWith(t.Context(), b.producer(t, withoutHints))
	require.NoError(t, err)
	partitions := metadata.Topics[0].Partitions
	lost := &partitions[slices.IndexFunc(partitions, func(p kmsg.MetadataResponseTopicPartition) bool { return p.Partition == 0 })]
	lost.Leader, lost.ErrorCode = -1, kerr.LeaderNotAvailable.Code
	var isElected atomic.Bool
	b.cluster.ControlKey(kmsg.Metadata.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
		b.cluster.KeepControl()
		return metadata, nil, !isElected.Load()
	})
	records := &bufferedRecords{}
	p := kafka.NewPublisher(b.producer(t, withoutHints, kgo.WithHooks(records))).To(b.topic)
	const keys = 40
	publish := func() (failed int) {
		ctx, cancel := context.WithTimeout(t.Context(), testkit.ShortTimeout)
		defer cancel()
		var msgs []*handler.Message
		for _, key := range numbered(0, keys) {
			msgs = append(msgs, &handler.Message{Key: []byte(key)})
		}
		for _, err := range p.Publish(ctx, msgs) {
			if err != nil {
				require.True(t, handler.IsBrokerDown(err), err)
				failed++
			}
		}
		return failed
	}
	waiting := publish()
	require.Positive(t, waiting)

	testkit.Await(t, "a call that sends only to the other partitions", func() bool {
		records.Store(0)
		return publish() == waiting && int(records.Load()) == keys-waiting
	})

	isElected.Store(true)
	testkit.Await(t, "a call without a failure", func() bool { return publish() == 0 })
}
