package kafka_test

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/semel-go/semel/transports/kafka"
	"github.com/semel-go/semel/transports/transporttest"
)

type clientCounter struct{ atomic.Int32 }

func (c *clientCounter) OnNewClient(*kgo.Client) { c.Add(1) }

// The source asks for a short session, unless the user's options or the brokers need the
// long one. The user's hooks see a second client only after a refusal.
func TestSource_Session(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name                     string
		opts                     []kgo.Opt
		brokersMinimum           time.Duration
		wantSeconds, wantClients int32
	}{
		{name: "Default", wantSeconds: 10, wantClients: 1},
		{name: "Set", opts: []kgo.Opt{kgo.SessionTimeout(45 * time.Second)}, wantSeconds: 45, wantClients: 1},
		{name: "Static", opts: []kgo.Opt{kgo.InstanceID("a")}, wantSeconds: 45, wantClients: 1},
		{name: "RareHeartbeats", opts: []kgo.Opt{kgo.HeartbeatInterval(15 * time.Second)}, wantSeconds: 45, wantClients: 1},
		{name: "Refused", brokersMinimum: 30 * time.Second, wantSeconds: 45, wantClients: 2},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t, 1, kfake.GroupMinSessionTimeout(tt.brokersMinimum))
			var seconds atomic.Int32
			b.cluster.ControlKey(kmsg.JoinGroup.Int16(), func(req kmsg.Request) (kmsg.Response, error, bool) {
				seconds.Store(req.(*kmsg.JoinGroupRequest).SessionTimeoutMillis / 1000)
				return nil, nil, false
			})
			b.produce(t, 0, "a")
			var clients clientCounter
			source := kafka.NewSource(b.config(), append(tt.opts, kgo.SeedBrokers(b.brokers...), kgo.WithHooks(&clients))...)

			r := start(t, source, transporttest.SinkConfig{})
			settle(r.take(t, 1))

			require.Equal(t, tt.wantSeconds, seconds.Load())
			require.Equal(t, tt.wantClients, clients.Load())
			require.NoError(t, source.Stats().LastError)
			r.stop(t)
		})
	}
}

// The source replaces only its own choice. The refusal of a user's session ends the Run.
func TestSource_OwnSessionRefused(t *testing.T) {
	t.Parallel()

	b := setup(t, 1, kfake.GroupMinSessionTimeout(30*time.Second))
	var clients clientCounter

	err := start(t, b.source(kgo.SessionTimeout(10*time.Second), kgo.WithHooks(&clients)), transporttest.SinkConfig{}).await(t)

	require.ErrorIs(t, err, kerr.InvalidSessionTimeout)
	require.EqualValues(t, 1, clients.Load())
}
