package kafka_test

import (
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/kafka"
	"github.com/semel-go/semel/transports/transporttest"
)

// byPartition groups deliveries by partition.
func byPartition(deliveries []*handler.Delivery) map[int32][]*handler.Delivery {
	sorted := map[int32][]*handler.Delivery{}
	for _, d := range deliveries {
		p := d.Message.Origin.Partition
		sorted[p] = append(sorted[p], d)
	}
	return sorted
}

// joiningSource returns a member that gets exactly one of four partitions. It
// also consumes two partitions of another topic, so each member has three.
func (b *testBundle) joiningSource(t *testing.T, opts ...kgo.Opt) *kafka.Source {
	t.Helper()
	config := b.config()
	config.Topics = append(config.Topics, b.newTopic(t, 2, nil))
	return b.sourceOf(config, opts...)
}

// One of four partitions was revoked with work in flight. The work of
// the other three was lost too (PostHog#80897; franz-go#320).
func TestSource_OnePartitionRevoked(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	eachBroker(t, 4, func(t *testing.T, b *testBundle) {
		for p := range int32(4) {
			b.produce(t, p, numbered(0, 10)...)
		}
		one := start(t, b.source(), transporttest.SinkConfig{})
		out := byPartition(one.take(t, 40))
		two := start(t, b.joiningSource(t), transporttest.SinkConfig{Settle: true})

		gone := awaitRevoked(t, out)
		require.Len(t, gone, 1, "one partition moves")
		p := gone[0]
		for other := range int32(4) {
			b.produce(t, other, "meanwhile")
		}
		for range 3 { // the other partitions continue during the drain
			d := one.sink.Next(t)
			require.NotEqual(t, p, d.Message.Origin.Partition)
			out[d.Message.Origin.Partition] = append(out[d.Message.Origin.Partition], d)
		}
		require.Empty(t, two.sink.Arrived(), "the partition is drained before it is released")

		settle(out[p][:7]) // out of order, and one is returned
		settle(out[p][8:])
		out[p][7].Returned(errRetry)

		require.Eventually(t, func() bool { return len(two.sink.Arrived()) == 4 }, deadline, tick)
		for i, m := range two.sink.Arrived() {
			require.Equal(t, p, m.Origin.Partition)
			require.EqualValues(t, 7+i, m.Origin.Offset, "the new owner starts at the lowest unsettled record")
		}
		for other, deliveries := range out {
			if other != p {
				require.False(t, isClosed(deliveries[0].Revoked), "partition %d stays", other)
				settle(deliveries)
			}
		}
		one.stop(t)
		two.stop(t)
		for other := range int32(4) {
			require.EqualValues(t, 11, b.committed(t, other), "partition %d", other)
		}
		require.Len(t, one.sink.Arrived(), 43, "no record is delivered twice")
	})
}

// awaitRevoked waits for the first partitions whose Revoked channel is closed.
func awaitRevoked(t *testing.T, out map[int32][]*handler.Delivery) []int32 {
	t.Helper()
	var gone []int32
	require.Eventually(t, func() bool {
		gone = gone[:0]
		for p, deliveries := range out {
			if isClosed(deliveries[0].Revoked) {
				gone = append(gone, p)
			}
		}
		return len(gone) > 0
	}, deadline, tick)
	return gone
}

// After the drain timeout, the source releases the partition and the new owner
// receives the unfinished records. Settling or returning the old deliveries has
// no effect.
func TestSource_RevokedAndAbandoned(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t, 4)
	for p := range int32(4) {
		b.produce(t, p, numbered(0, 10)...)
	}
	var logged log
	config := b.config()
	config.DrainTimeout = tick
	config.Logger = logged.logger()
	one := start(t, b.sourceOf(config), transporttest.SinkConfig{})
	out := byPartition(one.take(t, 40))
	for _, deliveries := range out {
		settle(deliveries[:5])
	}
	two := start(t, b.joiningSource(t), transporttest.SinkConfig{Settle: true})
	p := awaitRevoked(t, out)[0]
	require.Eventually(t, func() bool { return len(two.sink.Arrived()) == 5 }, deadline, tick)
	logged.await(t, "released with deliveries in flight")
	require.Len(t, flagged(two.sink.Arrived()), 5, "they may still be running")
	b.awaitCommitted(t, p, 10)

	settle(out[p][5:9]) // late, and out of order
	out[p][9].Returned(errRetry)
	for other, deliveries := range out {
		if other != p {
			settle(deliveries[5:])
		}
	}
	one.stop(t)
	two.stop(t)
	require.Len(t, one.sink.Arrived(), 40, "the old owner must not redeliver a record of a released partition")
	require.EqualValues(t, 10, b.committed(t, p))
}

// A blocked sink must not delay a rebalance or end the membership
// (spring-kafka#2128).
func TestSource_RebalanceWhileDeliverBlocks(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t, 4)
	for p := range int32(4) {
		b.produce(t, p, numbered(0, 10)...)
	}
	one := start(t, b.source(), transporttest.SinkConfig{Limit: 1})
	first := one.sink.Next(t)
	one.sink.AwaitBlocked(t)
	two := start(t, b.source(), transporttest.SinkConfig{Settle: true})

	require.Eventually(t, func() bool {
		if isClosed(first.Revoked) {
			first.Settled() // the accepted delivery finishes; blocked ones do not start
		}
		return len(two.sink.Arrived()) >= 19
	}, deadline, tick)
	one.sink.AwaitBlocked(t) // on a partition that was not revoked
	require.Equal(t, 2, one.source.Stats().Partitions)
	require.NoError(t, one.source.Stats().LastError)
	first.Settled()
	for range 2 { // the remaining partitions continue
		one.sink.Next(t).Settled()
	}
}

// An expelled member drops its partitions, rejoins, and receives its unfinished
// records.
func TestSource_Lost(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	eachBroker(t, 1, func(t *testing.T, b *testBundle) {
		b.produce(t, 0, numbered(0, 10)...)
		r := start(t, b.source(kgo.ClientID("expelled")), transporttest.SinkConfig{})
		out := r.take(t, 10)
		settle(out[:5])
		b.awaitCommitted(t, 0, 5)
		b.expel(t, "expelled")
		awaitRevoked(t, map[int32][]*handler.Delivery{0: out})

		again := r.take(t, 5)
		require.Equal(t, numbered(5, 10), payloads(again))
		require.Equal(t, offsets(5, 10), flagged(r.sink.Arrived()), "an expelled member counts as crashed")
		settle(out[5:]) // their assignment has ended
		settle(again[:2])
		r.cancel()
		for _, d := range again[2:] {
			d.Returned(errRetry)
		}
		require.NoError(t, r.await(t))
		require.EqualValues(t, 7, b.committed(t, 0))
	})
}

// Partitions move repeatedly while records are in flight. No record is lost,
// and no partition stays paused.
func TestSource_Churn(t *testing.T) {
	t.Parallel()
	services.Long(t)

	const partitions, each = 6, 300
	b := setup(t, partitions)
	config := b.config()
	config.WindowRecords = 20 // forces frequent pauses
	one := start(t, b.sourceOf(config), transporttest.SinkConfig{Settle: true})
	seen := map[string]bool{}
	note := func(sinks ...*transporttest.Sink) {
		for _, s := range sinks {
			for _, m := range s.Arrived() {
				seen[m.Origin.Position] = true
			}
		}
	}
	for round := range 5 {
		for p := range int32(partitions) {
			b.produce(t, p, numbered(round*each/10, (round+1)*each/10)...)
		}
		two := start(t, b.sourceOf(config), transporttest.SinkConfig{Settle: true})
		two.awaitStats(t, func(s kafka.SourceStats) bool { return s.Partitions == partitions/2 }, "the new member gets its share")
		for p := range int32(partitions) {
			b.produce(t, p, numbered(0, each/10)...)
		}
		two.stop(t)
		note(two.sink)
		one.awaitStats(t, func(s kafka.SourceStats) bool { return s.Partitions == partitions }, "the first source regains all partitions")
	}
	const total = partitions * 5 * 2 * each / 10
	testkit.AwaitCount(t, "handled records", total, func() int { note(one.sink); return len(seen) })
	one.stop(t)
	for p := range int32(partitions) {
		require.EqualValues(t, total/partitions, b.committed(t, p))
	}
}

// An eager balancer, which revokes everything at each rebalance.
func TestSource_EagerBalancer(t *testing.T) {
	t.Parallel()

	b := setup(t, 4)
	eager := kgo.Balancers(kgo.RangeBalancer())
	for p := range int32(4) {
		b.produce(t, p, numbered(0, 10)...)
	}
	one := start(t, b.source(eager), transporttest.SinkConfig{})
	out := one.take(t, 40)
	two := start(t, b.source(eager), transporttest.SinkConfig{Settle: true})
	for _, d := range out {
		require.Eventually(t, func() bool { return isClosed(d.Revoked) }, deadline, tick)
	}
	settle(out)
	two.awaitStats(t, func(s kafka.SourceStats) bool { return s.Partitions == 2 }, "the new member gets its share")
	one.awaitStats(t, func(s kafka.SourceStats) bool { return s.Partitions == 2 }, "the first source keeps its share")
	for p := range int32(4) {
		b.produce(t, p, "later")
	}
	settle(one.take(t, 2))
	require.Eventually(t, func() bool { return len(two.sink.Arrived()) == 2 }, deadline, tick)
	require.Len(t, one.sink.Arrived(), 42, "no record is delivered twice")
}

// The group protocol in which the broker assigns (KIP-848).
func TestSource_ServerSideBalancer(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	eachBroker(t, 4, func(t *testing.T, b *testBundle) {
		for p := range int32(4) {
			b.produce(t, p, numbered(0, 10)...)
		}
		one := start(t, b.source(kgo.ServerSideBalancer()), transporttest.SinkConfig{})
		out := byPartition(one.take(t, 40))
		two := start(t, b.source(kgo.ServerSideBalancer()), transporttest.SinkConfig{Settle: true})
		testkit.AwaitCount(t, "revoked partitions", 2, func() int { return len(awaitRevoked(t, out)) })
		for _, p := range awaitRevoked(t, out) {
			settle(out[p])
		}
		two.awaitStats(t, func(s kafka.SourceStats) bool { return s.Partitions == 2 }, "the new member gets its share")
		for p := range int32(4) {
			b.produce(t, p, "later")
		}
		require.Eventually(t, func() bool { return len(two.sink.Arrived()) == 2 }, deadline, tick)
		for _, deliveries := range out {
			settle(deliveries)
		}
		settle(one.take(t, 2))
		one.stop(t)
		two.stop(t)
		require.Len(t, one.sink.Arrived(), 42, "no record is delivered twice")
		for p := range int32(4) {
			require.EqualValues(t, 11, b.committed(t, p))
		}
	})
}
