package kafka_test

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/transports/transporttest"
)

// produceAt writes a record with a timestamp.
func (b *testBundle) produceAt(t *testing.T, topic string, partition int32, value string, at time.Time) {
	t.Helper()
	record := &kgo.Record{Topic: topic, Partition: partition, Value: []byte(value), Timestamp: at}
	require.NoError(t, b.client.ProduceSync(t.Context(), record).FirstErr())
}

// refusal runs a source that must not start, and returns its error.
func refusal(t *testing.T, source handler.Source) error {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), deadline)
	defer cancel()
	return source.Run(ctx, sinkFunc(func(d *handler.Delivery) {
		t.Error("a record was delivered")
		d.Settled()
		cancel()
	}))
}

// Old code has handled a topic's records under another group, and only one partition has an old one.
// The new group is refused before it commits for any partition, so each restart is refused too.
func TestSource_RefusesHistory(t *testing.T) {
	t.Parallel()

	eachBroker(t, 2, func(t *testing.T, b *testBundle) {
		b.produce(t, 0, "new")
		b.produceAt(t, b.topic, 1, "old", time.Now().Add(-61*time.Minute))
		source := b.source()

		for range 2 {
			err := refusal(t, source)

			require.ErrorContains(t, err, "kgo.ConsumeStartOffset(kgo.NewOffset().AtStart())")
			require.EqualValues(t, -1, b.committed(t, 0))
		}
	})
}

// A service moves its topics to Semel one by one. The offsets of the first say nothing about the second.
func TestSource_RefusesHistoryOfAnAddedTopic(t *testing.T) {
	t.Parallel()

	b := setup(t, 1)
	b.commit(t, 0, 0)
	config, added := b.config(), b.newTopic(t, 1, nil)
	config.Topics = append(config.Topics, "missing", added)
	b.produceAt(t, added, 0, "old", time.Now().Add(-61*time.Minute))

	require.ErrorContains(t, refusal(t, b.sourceOf(config)), `has no offsets of topic "`+added)
}

// A group starts on an old topic if it has an offset there, or if the user has chosen its start.
func TestSource_NewGroupOnOldTopic(t *testing.T) {
	t.Parallel()

	old, cutover := time.Now().Add(-61*time.Minute), time.Now().Add(-30*time.Minute)
	startAt := func(offset kgo.Offset) []kgo.Opt { return []kgo.Opt{kgo.ConsumeStartOffset(offset)} }
	all := []string{"old", "old", "new", "new"}
	tests := []struct {
		name      string
		oldest    time.Time
		opts      []kgo.Opt
		hasCommit bool
		want      []string
	}{
		{name: "StartsAtCutover", oldest: old, opts: startAt(kgo.NewOffset().AfterMilli(cutover.UnixMilli())), want: all[2:]},
		{name: "WantsHistory", oldest: old, opts: startAt(kgo.NewOffset().AtStart()), want: all},
		{name: "OnePartitionHasCommit", oldest: old, hasCommit: true, want: all[1:]},
		{name: "YoungTopic", oldest: cutover, want: all},
		{name: "TimestampInSeconds", oldest: time.UnixMilli(time.Now().Unix()), want: all},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			eachBroker(t, 2, func(t *testing.T, b *testBundle) {
				for partition := range int32(2) {
					b.produceAt(t, b.topic, partition, "old", tt.oldest)
					b.produce(t, partition, "new")
				}
				if tt.hasCommit {
					b.commit(t, 0, 1)
				}

				r := start(t, b.source(tt.opts...), transporttest.SinkConfig{})
				deliveries := r.take(t, len(tt.want))
				settle(deliveries)
				r.stop(t)

				require.ElementsMatch(t, tt.want, payloads(deliveries))
			})
		})
	}
}

// A process restarts its source, and old records have been copied into the empty topic meanwhile.
// Only the first start is checked, so the process keeps running.
func TestSource_HistoryAfterTheStart(t *testing.T) {
	t.Parallel()

	b := setup(t, 1)
	source := b.source()
	r := start(t, source, transporttest.SinkConfig{})
	testkit.Await(t, "the partition", func() bool { return source.Stats().Partitions == 1 })
	r.stop(t)
	b.produceAt(t, b.topic, 0, "old", time.Now().Add(-61*time.Minute))

	start(t, source, transporttest.SinkConfig{Settle: true})

	b.awaitCommitted(t, 0, 1)
}

// If the broker does not tell the age of the records, the source says so, and starts.
func TestSource_HistoryUnknown(t *testing.T) {
	t.Parallel()

	b := setup(t, 1)
	b.produceAt(t, b.topic, 0, "old", time.Now().Add(-61*time.Minute))
	b.cluster.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.ListOffsets}, Err: kerr.UnknownServerError, Count: 1})
	source, logged := b.frequentSource()

	start(t, source, transporttest.SinkConfig{Settle: true})

	b.awaitCommitted(t, 0, 1)
	require.Len(t, logged.Lines("could not run the startup checks of the consumer group"), 1)
}

// A consumer has joined its group, but has fetched no record. It stays stopped while a record grows old.
func TestSource_RestartsWithoutAFirstRecord(t *testing.T) {
	t.Parallel()

	for name, isPaused := range map[string]bool{"EmptyTopic": false, "Paused": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			eachBroker(t, 2, func(t *testing.T, b *testBundle) {
				source := b.source()
				if isPaused {
					b.produce(t, 0, "young")
					source.Pause()
				}
				r := start(t, source, transporttest.SinkConfig{})
				b.awaitCommitted(t, 0, 0)
				r.stop(t)
				b.produceAt(t, b.topic, 1, "old", time.Now().Add(-61*time.Minute))

				start(t, b.source(), transporttest.SinkConfig{Settle: true})

				b.awaitCommitted(t, 1, 1)
			})
		})
	}
}

// The commit of an empty partition names its consumer until that has stopped.
func TestSource_NamesItselfWithoutARecord(t *testing.T) {
	t.Parallel()

	for name, opts := range map[string][]kgo.Opt{"Default": nil, "AtStart": {kgo.ConsumeStartOffset(kgo.NewOffset().AtStart())}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			b := setup(t, 1)
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			ended := make(chan error, 1)
			go func() { ended <- b.source(opts...).Run(ctx, namedSink{name: "shipping"}) }()

			b.awaitCommitted(t, 0, 0)
			require.Equal(t, stateRunning+" consumer=shipping", b.owner(t, 0))
			cancel()
			require.NoError(t, <-ended)
			require.Equal(t, stateDrained, b.owner(t, 0))
		})
	}
}

// One partition has no commit, and its leader does not tell its start. The other is read all the same.
func TestSource_DefaultStartUnknown(t *testing.T) {
	t.Parallel()

	b := setup(t, 2)
	b.produce(t, 0, "record")
	b.commit(t, 0, 0)
	b.cluster.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.ListOffsets}, Err: kerr.LeaderNotAvailable, Count: 1 << 20})

	start(t, b.source(), transporttest.SinkConfig{Settle: true})

	b.awaitCommitted(t, 0, 1)
}
