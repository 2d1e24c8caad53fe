package systemtest_test

import (
	"context"
	"net"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/faultproxy"
	"github.com/semel-go/semel/transports/kafka"
)

// protocol is a rebalance protocol of a consumer group.
type protocol struct {
	name string
	opt  kgo.Opt

	// kind is the group's type, as the broker calls it.
	kind string
}

// eachProtocol runs a test with eager, cooperative and server-side (KIP-848)
// rebalancing.
func eachProtocol(t *testing.T, test func(t *testing.T, p protocol)) {
	t.Helper()
	for _, p := range []protocol{
		{"Eager", kgo.Balancers(kgo.RangeBalancer()), "classic"},
		{"Cooperative", kgo.Balancers(kgo.CooperativeStickyBalancer()), "classic"},
		{"ServerSide", kgo.ServerSideBalancer(), "consumer"},
	} {
		t.Run(p.name, func(t *testing.T) {
			t.Parallel()
			test(t, p)
		})
	}
}

// setup makes a bundle with a topic whose group is of this protocol.
func (p protocol) setup(t *testing.T, partitions int32) (*testBundle, *topic) {
	t.Helper()
	b := setup(t, onKafka, destination{partitions: partitions})
	tp := b.broker.(*topic)
	if p.kind == "consumer" { // the broker sets the timeouts in this protocol
		tp.configureGroup(t, map[string]time.Duration{
			"consumer.session.timeout.ms":    shortSession,
			"consumer.heartbeat.interval.ms": shortHeartbeat,
		})
	}
	return b, tp
}

// Group timeouts short enough for a test handler to outlast.
const (
	shortSession   = testkit.ShortTimeout
	shortHeartbeat = 150 * time.Millisecond
	shortRebalance = 2 * shortSession
)

// source returns a source for tp with short timeouts. opts take precedence.
func (p protocol) source(tp *topic, config kafka.SourceConfig, opts ...kgo.Opt) *kafka.Source {
	all := []kgo.Opt{
		p.opt,
		kgo.SessionTimeout(shortSession), kgo.HeartbeatInterval(shortHeartbeat), kgo.RebalanceTimeout(shortRebalance),
	}
	return tp.Source(config, append(all, opts...)...)
}

// requireUsed requires that the group uses this protocol, because a client can
// fall back to another.
func (p protocol) requireUsed(t *testing.T, tp *topic) {
	t.Helper()
	groups, err := tp.Admin.ListGroups(t.Context())
	require.NoError(t, err)
	require.Equal(t, p.kind, groups[tp.Group].GroupType)
}

// configureGroup sets the group's broker-side timeouts, and waits until they
// apply.
func (tp *topic) configureGroup(t *testing.T, times map[string]time.Duration) {
	t.Helper()
	group := kmsg.NewIncrementalAlterConfigsRequestResource()
	group.ResourceType, group.ResourceName = kmsg.ConfigResourceTypeGroupConfig, tp.Group
	for name, d := range times {
		config := kmsg.NewIncrementalAlterConfigsRequestResourceConfig()
		config.Name, config.Value = name, kmsg.StringPtr(strconv.FormatInt(d.Milliseconds(), 10))
		group.Configs = append(group.Configs, config)
	}
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	req.Resources = append(req.Resources, group)
	resp, err := req.RequestWith(t.Context(), tp.Client)
	require.NoError(t, err)
	require.NoError(t, kerr.ErrorForCode(resp.Resources[0].ErrorCode))

	asked := kmsg.NewDescribeConfigsRequestResource()
	asked.ResourceType, asked.ResourceName = group.ResourceType, group.ResourceName
	ask := kmsg.NewPtrDescribeConfigsRequest()
	ask.Resources = append(ask.Resources, asked)
	testkit.Await(t, "the broker to apply the group timeouts", func() bool {
		resp, err := ask.RequestWith(t.Context(), tp.Client)
		require.NoError(t, err)
		known := 0
		for _, c := range resp.Resources[0].Configs {
			if d, ok := times[c.Name]; ok && c.Value != nil && *c.Value == strconv.FormatInt(d.Milliseconds(), 10) {
				known++
			}
		}
		return known == len(times)
	})
}

// through routes a client's connections through a proxy, regardless of the
// broker's advertised address.
func (tp *topic) through(t *testing.T) (kgo.Opt, *faultproxy.Proxy) {
	t.Helper()
	require.Len(t, tp.Brokers, 1)
	proxy := faultproxy.New(t, tp.Brokers[0])
	return kgo.Dialer(func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, proxy.Addr())
	}), proxy
}
