package kafka_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/semel-go/semel/internal/brokers/kafkaowner"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/transporttest"
)

func startAtEnd() kgo.Opt { return kgo.ConsumeStartOffset(kgo.NewOffset().AtEnd()) }

// A new group started at the end of a quiet partition, and so committed nothing.
// After a restart it started at the end again, and skipped the records written meanwhile.
func TestSource_StartPositionSurvivesRestart(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	tests := []struct {
		name   string
		before []string
		start  func() kgo.Offset
	}{
		{name: "AtEnd", before: []string{"old"}, start: kgo.NewOffset().AtEnd},
		{name: "Empty", start: kgo.NewOffset().AtEnd},
		{name: "BeforeEnd", start: func() kgo.Offset { return kgo.NewOffset().AtEnd().Relative(-1) }},
		{name: "AfterStart", start: func() kgo.Offset { return kgo.NewOffset().AtStart().Relative(1) }},
		{name: "Now", before: []string{"old"}, start: func() kgo.Offset { return kgo.NewOffset().AfterMilli(time.Now().UnixMilli() + 1) }},
		{name: "Lookback", start: func() kgo.Offset { return kgo.LookbackOffset(0) }},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			eachBroker(t, 1, func(t *testing.T, b *testBundle) {
				b.produce(t, 0, tt.before...)
				first := start(t, b.source(kgo.ConsumeStartOffset(tt.start())), transporttest.SinkConfig{})
				b.awaitCommitted(t, 0, int64(len(tt.before)))
				first.stop(t)
				b.produce(t, 0, "first", "second")

				second := start(t, b.source(kgo.ConsumeStartOffset(tt.start())), transporttest.SinkConfig{})

				require.Equal(t, []string{"first", "second"}, payloads(second.take(t, 2)))
			})
		})
	}
}

// A paused source fetches nothing, so only the assignment can commit its position.
func TestSource_StartPositionWhilePaused(t *testing.T) {
	t.Parallel()

	b := setup(t, 1)
	b.produce(t, 0, numbered(0, 5)...)
	source := b.source(kgo.ServerSideBalancer(), kgo.ConsumeStartOffset(kgo.NewOffset().AtEnd().Relative(-2)))
	source.Pause()
	r := start(t, source, transporttest.SinkConfig{})

	b.awaitCommitted(t, 0, 3)
	source.Resume()
	require.Equal(t, numbered(3, 5), payloads(r.take(t, 2)))
}

// The commit of the start position is no sign of a crash. The commit before the
// first delivery still is, in the form that earlier releases read.
func TestSource_StartPositionIsNoCrash(t *testing.T) {
	t.Parallel()

	b := setup(t, 1)
	ownerState := func() string {
		offsets, err := b.admin.FetchOffsets(t.Context(), b.group)
		require.NoError(t, err)
		state, _ := kafkaowner.Parse(offsets[b.topic][0].Metadata)
		return state
	}
	r := start(t, b.source(startAtEnd()), transporttest.SinkConfig{})
	b.awaitCommitted(t, 0, 0)
	require.Equal(t, "semel drained", ownerState())

	b.produce(t, 0, "first")
	require.False(t, r.sink.Next(t).Message.Origin.Redelivered)
	require.Equal(t, "semel running", ownerState())
}

// While the end of a partition is unknown, the source logs that and asks again.
func TestSource_StartPositionUnavailable(t *testing.T) {
	t.Parallel()

	b := setup(t, 1)
	b.produce(t, 0, "old")
	fault := b.cluster.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.ListOffsets}, Err: kerr.UnknownServerError, Count: -1})
	var logged log
	config := b.config()
	config.Logger = logged.logger()
	start(t, b.sourceOf(config, startAtEnd()), transporttest.SinkConfig{})

	logged.await(t, "the start position is unknown; retrying")
	fault.Remove()
	b.awaitCommitted(t, 0, 1)
}

// A producer may find an added partition before the group does. Its records are
// newer than the group's start, so none may be skipped.
func TestSource_StartPositionOfAddedPartition(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t, 1)
	var n network
	source := b.source(startAtEnd(), n.opt())
	source.SetWatchInterval(50 * time.Millisecond)
	r := start(t, source, transporttest.SinkConfig{})
	b.awaitCommitted(t, 0, 0)

	n.cut()
	_, err := b.admin.CreatePartitions(t.Context(), 1, b.topic)
	require.NoError(t, err)
	b.client = b.producer(t, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	b.produce(t, 1, "early")
	n.restore()

	require.Equal(t, []string{"early"}, payloads(r.take(t, 1)))
}
