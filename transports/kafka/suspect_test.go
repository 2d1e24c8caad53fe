package kafka_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/kafka"
	"github.com/semel-go/semel/transports/transporttest"
)

const (
	stateRunning = "semel running"
	stateDrained = "semel drained"
)

// owner returns the metadata of the partition's last commit.
func (b *testBundle) owner(t *testing.T, partition int32) string {
	t.Helper()
	offsets, err := b.admin.FetchOffsets(t.Context(), b.group)
	require.NoError(t, err)
	o, ok := offsets.Lookup(b.topic, partition)
	require.True(t, ok, "nothing is committed")
	return o.Metadata
}

// flagged returns the offsets of the messages that are marked as redelivered.
func flagged(messages []*handler.Message) []int64 {
	var offsets []int64
	for _, m := range messages {
		if m.Origin.Redelivered {
			offsets = append(offsets, m.Origin.Offset)
		}
	}
	return offsets
}

func offsets(from, to int64) []int64 {
	var all []int64
	for o := from; o < to; o++ {
		all = append(all, o)
	}
	return all
}

// crash receives n records, settles the first few, and simulates a killed
// process.
func (b *testBundle) crash(t *testing.T, n, settled int, config kafka.SourceConfig, opts ...kgo.Opt) {
	t.Helper()
	var link network
	r := start(t, b.sourceOf(config, append(opts, link.opt(), shortSession())...), transporttest.SinkConfig{})
	out := r.take(t, n)
	require.Equal(t, stateRunning, b.owner(t, 0), "the owner state is committed before the first delivery")
	settle(out[:settled])
	if settled > 0 {
		b.awaitCommitted(t, 0, out[settled].Message.Origin.Offset)
	}
	link.cut()
}

// The commit alone determines which records may have been in flight at
// a crash. Exactly as many are marked as the window allowed.
func TestSource_SuspectsAfterCrash(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	eachBroker(t, 1, func(t *testing.T, b *testBundle) {
		const total, window = 1100, 10
		const maxSuspects = window + 1000 - 1 // the last poll may overshoot
		b.produce(t, 0, numbered(0, total)...)
		config := b.config()
		config.WindowRecords = window
		b.crash(t, 10, 5, config)

		successor := start(t, b.sourceOf(config), transporttest.SinkConfig{Settle: true})
		b.awaitCommitted(t, 0, total)
		require.Equal(t, offsets(5, 5+maxSuspects), flagged(successor.sink.Arrived()))
		successor.stop(t)
		require.Equal(t, stateDrained, b.owner(t, 0))

		b.produce(t, 0, "after")
		next := start(t, b.sourceOf(config), transporttest.SinkConfig{})
		require.False(t, next.take(t, 1)[0].Message.Origin.Redelivered)
	})
}

// Records written after the crash are not suspect.
func TestSource_SuspectsEndWithTheLog(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t, 1)
	b.produce(t, 0, numbered(0, 10)...)
	b.crash(t, 10, 0, b.config())
	successor := start(t, b.source(), transporttest.SinkConfig{})
	successor.take(t, 10)
	b.produce(t, 0, numbered(10, 15)...)
	successor.take(t, 5)

	require.Equal(t, offsets(0, 10), flagged(successor.sink.Arrived()))
}

// Because offsets have gaps, a suspect may be far past the committed offset.
func TestSource_SuspectsBeyondGaps(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	eachBroker(t, 1, func(t *testing.T, b *testBundle) {
		client, err := kgo.NewClient(kgo.SeedBrokers(b.brokers...), kgo.TransactionalID(b.group), kgo.DefaultProduceTopic(b.topic))
		require.NoError(t, err)
		defer client.Close()
		transaction := func(outcome kgo.TransactionEndTry, values []string) {
			t.Helper()
			require.NoError(t, client.BeginTransaction())
			for _, v := range values {
				client.Produce(t.Context(), kgo.StringRecord(v), nil)
			}
			require.NoError(t, client.Flush(t.Context()))
			require.NoError(t, client.EndTransaction(t.Context(), outcome))
		}
		const gap = 1500
		transaction(kgo.TryCommit, numbered(0, 1))
		transaction(kgo.TryAbort, numbered(0, gap))
		transaction(kgo.TryCommit, numbered(1, 5))
		config := b.config()
		config.WindowRecords = 10
		b.crash(t, 5, 0, config)

		successor := start(t, b.sourceOf(config), transporttest.SinkConfig{})
		out := successor.take(t, 5)
		require.Greater(t, out[4].Message.Origin.Offset, int64(gap))
		require.Len(t, flagged(successor.sink.Arrived()), 5)
	})
}

// If an owner shuts down before it has settled all suspects, the rest stay
// suspect for the next owner.
func TestSource_SuspectsOutliveADrain(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t, 1)
	b.produce(t, 0, numbered(0, 10)...)
	b.crash(t, 10, 0, b.config())
	successor := start(t, b.source(), transporttest.SinkConfig{Limit: 4})
	out := successor.take(t, 4)
	settle(out[:2])
	successor.sink.AwaitBlocked(t)
	successor.cancel()
	successor.sink.ReturnAll(errRetry)
	require.NoError(t, successor.await(t))
	require.Equal(t, stateRunning, b.owner(t, 0))

	next := start(t, b.source(), transporttest.SinkConfig{})
	settle(next.take(t, 10-int(b.committed(t, 0))))
	require.Len(t, flagged(next.sink.Arrived()), len(next.sink.Arrived()))
	next.stop(t)
	require.Equal(t, stateDrained, b.owner(t, 0))
}

// A killed static member restarts before its session ends, so the group never
// notices the crash.
func TestSource_SuspectsOfStaticMember(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	eachBroker(t, 1, func(t *testing.T, b *testBundle) {
		static := kgo.InstanceID("shipping-1")
		b.produce(t, 0, numbered(0, 10)...)
		b.crash(t, 10, 5, b.config(), static)
		again := start(t, b.source(static), transporttest.SinkConfig{})
		out := again.take(t, 5)
		require.Equal(t, offsets(5, 10), flagged(again.sink.Arrived()))
		settle(out)
		again.stop(t)

		b.produce(t, 0, "after")
		next := start(t, b.source(static), transporttest.SinkConfig{})
		require.False(t, next.take(t, 1)[0].Message.Origin.Redelivered)
	})
}

// Suspects are also marked with server-side assignment (KIP-848).
func TestSource_SuspectsServerSide(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t, 1, kfake.BrokerConfigs(map[string]string{"group.consumer.session.timeout.ms": "6000"}))
	b.produce(t, 0, numbered(0, 10)...)
	b.crash(t, 10, 5, b.config(), kgo.ServerSideBalancer())
	successor := start(t, b.source(kgo.ServerSideBalancer()), transporttest.SinkConfig{})
	successor.take(t, 5)

	require.Equal(t, offsets(5, 10), flagged(successor.sink.Arrived()))
}

// A new group has no commit. The source commits the start offset before its
// first delivery.
func TestSource_SuspectsOfNewGroup(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	eachBroker(t, 1, func(t *testing.T, b *testBundle) {
		b.produce(t, 0, numbered(0, 5)...)
		b.deleteBefore(t, 0, 2)
		var link network
		dead := start(t, b.source(link.opt(), shortSession()), transporttest.SinkConfig{})
		dead.take(t, 1)
		require.EqualValues(t, 2, b.committed(t, 0))
		require.Equal(t, stateRunning, b.owner(t, 0))
		dead.take(t, 2)
		require.Empty(t, flagged(dead.sink.Arrived()))
		link.cut()

		successor := start(t, b.source(), transporttest.SinkConfig{})
		successor.take(t, 3)
		require.Equal(t, offsets(2, 5), flagged(successor.sink.Arrived()))
	})
	t.Run("AtEnd", func(t *testing.T) {
		t.Parallel()
		b := setup(t, 1)
		atEnd := kgo.ConsumeStartOffset(kgo.NewOffset().AtEnd())
		b.produce(t, 0, "old")
		var link network
		dead := start(t, b.source(atEnd, link.opt(), shortSession()), transporttest.SinkConfig{})
		testkit.Await(t, "the first delivery", func() bool { // the client does not signal that it has found the end
			b.produce(t, 0, "new")
			return len(dead.sink.Arrived()) > 0
		})
		first := dead.sink.Arrived()[0].Origin.Offset
		require.EqualValues(t, first, b.committed(t, 0))
		link.cut()

		successor := start(t, b.source(atEnd), transporttest.SinkConfig{})
		d := successor.sink.Next(t)
		require.Equal(t, first, d.Message.Origin.Offset, "records in flight must not be skipped")
		require.True(t, d.Message.Origin.Redelivered)
	})
}

// Metadata from another client or a tool is no evidence of a crash.
func TestSource_ForeignMetadataMarksNoSuspects(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for i, metadata := range []string{"", "consumer-shipping-1-2f0c", stateDrained, stateRunning + " since Monday"} {
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			t.Parallel()

			b := setup(t, 1)
			b.produce(t, 0, numbered(0, 5)...)
			offsets := kadm.Offsets{}
			offsets.Add(kadm.Offset{Topic: b.topic, Partition: 0, At: 2, LeaderEpoch: -1, Metadata: metadata})
			require.NoError(t, b.admin.CommitAllOffsets(t.Context(), b.group, offsets))
			r := start(t, b.source(), transporttest.SinkConfig{})
			r.take(t, 3)

			require.Empty(t, flagged(r.sink.Arrived()))
			require.Equal(t, stateRunning, b.owner(t, 0))
			require.EqualValues(t, 2, b.committed(t, 0))
		})
	}
}

// No record is delivered before the broker confirms the first commit.
func TestSource_WaitsForFirstCommit(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t, 1)
	b.produce(t, 0, numbered(0, 5)...)
	release := make(chan struct{})
	b.cluster.ControlKey(int16(kmsg.OffsetCommit), func(kmsg.Request) (kmsg.Response, error, bool) {
		b.cluster.SleepControl(func() { <-release })
		return nil, nil, false
	})
	r := start(t, b.source(), transporttest.SinkConfig{})
	r.awaitStats(t, func(s kafka.SourceStats) bool { return s.Waiting == 5 }, "all are fetched")
	r.sink.RequireQuiet(t)

	close(release)
	require.Empty(t, flagged([]*handler.Message{r.take(t, 1)[0].Message}))
}

// A clean shutdown leaves no suspects, even if no record was settled.
func TestSource_DrainedLeavesNoSuspects(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	eachBroker(t, 1, func(t *testing.T, b *testBundle) {
		b.produce(t, 0, numbered(0, 10)...)
		for _, settled := range []int{5, 0, 5} {
			r := start(t, b.source(), transporttest.SinkConfig{})
			out := r.take(t, 10-int(max(b.committed(t, 0), 0)))
			require.Empty(t, flagged(r.sink.Arrived()))
			require.Equal(t, stateRunning, b.owner(t, 0))
			settle(out[:settled])
			r.cancel()
			for _, d := range out[settled:] {
				d.Returned(errRetry)
			}
			require.NoError(t, r.await(t))
			require.Equal(t, stateDrained, b.owner(t, 0))
		}
		require.EqualValues(t, 10, b.committed(t, 0))
	})
}

// A partition that is drained during a rebalance has no suspects.
func TestSource_RevokedLeavesNoSuspects(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	tests := []struct {
		name  string
		opt   kgo.Opt
		again int // records redelivered to the first source
	}{
		{name: "Cooperative", opt: kgo.Balancers(kgo.CooperativeStickyBalancer())},
		{name: "Eager", opt: kgo.Balancers(kgo.RangeBalancer()), again: 10},
		{name: "ServerSide", opt: kgo.ServerSideBalancer()},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			eachBroker(t, 4, func(t *testing.T, b *testBundle) {
				for p := range int32(4) {
					b.produce(t, p, numbered(0, 10)...)
				}
				one := start(t, b.source(tt.opt), transporttest.SinkConfig{})
				out := byPartition(one.take(t, 40))
				two := start(t, b.source(tt.opt), transporttest.SinkConfig{})
				require.Eventually(t, func() bool {
					for p, deliveries := range out {
						if isClosed(deliveries[0].Revoked) {
							settle(deliveries[:5])
							for _, d := range deliveries[5:] {
								d.Returned(errRetry)
							}
							delete(out, p)
						}
					}
					return len(two.sink.Arrived()) == 10 && len(one.sink.Arrived()) == 40+tt.again
				}, deadline, tick)

				require.Empty(t, flagged(one.sink.Arrived()))
				require.Empty(t, flagged(two.sink.Arrived()))
			})
		})
	}
}
