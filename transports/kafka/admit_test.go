package kafka_test

import (
	"context"
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/transports/transporttest"
)

// Kafka is unavailable at a first start on an old topic. The source logs the address, and repeats its checks
// until Kafka responds, so the old record is still refused.
func TestSource_ChecksOutlastAnOutage(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name  string
		begin func(b *testBundle) (opts []kgo.Opt, end func())
	}{
		{name: "Unreachable", begin: func(*testBundle) ([]kgo.Opt, func()) {
			n := &network{down: true}
			return []kgo.Opt{n.opt()}, n.restore
		}},
		{name: "Slow", begin: func(*testBundle) ([]kgo.Opt, func()) {
			responds := make(chan struct{})
			return []kgo.Opt{kgo.Dialer(func(ctx context.Context, kind, to string) (net.Conn, error) {
				select {
				case <-responds:
				case <-ctx.Done():
				}
				return new(net.Dialer).DialContext(ctx, kind, to)
			})}, func() { close(responds) }
		}},
		{name: "NoCoordinator", begin: func(b *testBundle) ([]kgo.Opt, func()) {
			return nil, b.cluster.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.OffsetFetch}, Err: kerr.CoordinatorLoadInProgress, Count: -1}).Remove
		}},
		{name: "NoLeader", begin: func(b *testBundle) ([]kgo.Opt, func()) {
			return nil, b.cluster.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.ListOffsets}, Err: kerr.LeaderNotAvailable, Count: -1}).Remove
		}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t, 1)
			b.produceAt(t, b.topic, 0, "old", time.Now().Add(-61*time.Minute))
			opts, end := tt.begin(b)
			r, logged := b.watched(t, opts...)
			testkit.Await(t, "the log", func() bool { return logged.Has("startup checks") })
			require.True(t, logged.Has("startup checks", b.brokers[0]), logged.String())

			end()

			require.ErrorContains(t, r.await(t), "kgo.ConsumeStartOffset")
		})
	}
}

// A source that waits for its checks reads nothing, which must not look like a standby. It reads once they pass.
func TestSource_WaitingChecksAreAnOutage(t *testing.T) {
	t.Parallel()

	b := setup(t, 1)
	b.produce(t, 0, "young")
	fault := b.cluster.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.ListOffsets}, Err: kerr.LeaderNotAvailable, Count: -1})
	r, _ := b.watched(t)

	r.awaitDown(t, "run the startup checks")

	fault.Remove()
	require.Equal(t, []string{"young"}, payloads(r.take(t, 1)))
	r.awaitUp(t)
}

// The client may not ask for the age of the records. No retry can change that, so the source starts.
func TestSource_ChecksWithoutPermission(t *testing.T) {
	t.Parallel()

	b := setup(t, 1)
	b.produce(t, 0, "record")
	b.cluster.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.ListOffsets}, Err: kerr.TopicAuthorizationFailed, Count: 1})
	source, logged := b.frequentSource()

	start(t, source, transporttest.SinkConfig{Settle: true})

	b.awaitCommitted(t, 0, 1)
	require.True(t, logged.Has("joining it anyway"))
}
