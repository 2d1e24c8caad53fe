package systemtest_test

import (
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit/faultproxy"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/kafka"
)

// The connection breaks while the consumer joins, fetches, commits or leaves.
// For each kind of request, one run loses the request and another loses the
// response.
func TestCut_Kafka(t *testing.T) {
	t.Parallel()
	services.Long(t)

	always := []string{"ApiVersions", "Metadata", "FindCoordinator", "OffsetFetch", "ListOffsets", "Fetch", "OffsetCommit"}
	tests := []struct {
		name              string
		opt               kgo.Opt
		running, stopping []string
	}{
		{
			name: "Classic", opt: kgo.Balancers(kgo.CooperativeStickyBalancer()),
			running: []string{"JoinGroup", "SyncGroup", "Heartbeat"}, stopping: []string{"LeaveGroup"},
		},
		{ // the consumer protocol of KIP-848
			name: "ServerSide", opt: kgo.ServerSideBalancer(),
			running: []string{"ConsumerGroupHeartbeat"}, stopping: []string{"ConsumerGroupHeartbeat"},
		},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			brokers := services.RealKafka(t)
			require.Len(t, brokers, 1, "the proxy supports only one broker")
			tp := newTopic(t, destination{})
			send(t, tp, messages(0, cutMessages)...)
			sweep := &cutSweep{
				framing:  faultproxy.Kafka(),
				addr:     brokers[0],
				commits:  true,
				varying:  true,
				kind:     kafkaKind,
				timed:    "ConsumerGroupHeartbeat",
				running:  map[faultproxy.Side][]string{faultproxy.FromClient: append(always[:len(always):len(always)], tt.running...)},
				stopping: map[faultproxy.Side][]string{faultproxy.FromClient: append([]string{"OffsetCommit"}, tt.stopping...)},
			}
			sweep.destination = func(t *testing.T, name string) cutDestination { return newCutGroup(t, tp, name, tt.opt) }
			sweep.run(t, "kafka-"+tt.name)
		})
	}
}

// kafkaKind names a request.
func kafkaKind(frame []byte) string {
	return kmsg.NameForKey(int16(binary.BigEndian.Uint16(frame[4:])))
}

// cutGroup is the group of one consumer of a sweep. All read the same topic.
type cutGroup struct {
	topic *topic
	opt   kgo.Opt
}

func newCutGroup(t *testing.T, tp *topic, name string, opt kgo.Opt) *cutGroup {
	t.Helper()
	own := *tp
	own.Group = fmt.Sprintf("%s-%s-%s", tp.Group, name, rand.Text())
	own.configureGroup(t, map[string]time.Duration{ // detect a lost heartbeat quickly
		"consumer.session.timeout.ms":    6 * time.Second,
		"consumer.heartbeat.interval.ms": 200 * time.Millisecond,
	})
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), waitTimeout)
		defer cancel()
		_, _ = tp.Admin.DeleteGroups(ctx, own.Group)
	})
	return &cutGroup{&own, opt}
}

// source implements [cutDestination]. The dialler redirects the broker's
// advertised address to the proxy.
func (g *cutGroup) source(addr string) handler.Source {
	return kafka.NewSource(
		kafka.SourceConfig{Group: g.topic.Group, Topics: []string{g.topic.Name}, Logger: slog.New(slog.DiscardHandler)},
		kgo.SeedBrokers(addr),
		kgo.Dialer(func(ctx context.Context, network, _ string) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, network, addr)
		}),
		g.opt,
		kgo.SessionTimeout(6*time.Second),
		kgo.HeartbeatInterval(200*time.Millisecond),
		kgo.RebalanceTimeout(20*time.Second),
		kgo.MetadataMinAge(100*time.Millisecond),
	)
}

// left implements [cutDestination].
func (g *cutGroup) left() (int, error) {
	ctx, cancel := context.WithTimeout(context.Background(), waitTimeout)
	defer cancel()
	offsets, err := g.topic.Admin.FetchOffsets(ctx, g.topic.Group)
	if err != nil && !errors.Is(err, kerr.GroupIDNotFound) {
		return 0, err
	}
	committed := 0
	offsets.Each(func(o kadm.OffsetResponse) { committed += int(max(o.At, 0)) })
	return cutMessages - committed, nil
}

// hasNoConsumer implements [cutDestination]. A member that could not leave
// stays registered until its session expires. The next member waits for that
// anyway.
func (g *cutGroup) hasNoConsumer() (bool, error) { return true, nil }
