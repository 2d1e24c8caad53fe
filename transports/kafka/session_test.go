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

	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/kafka"
	"github.com/semel-go/semel/transports/transporttest"
)

// One connection to the coordinator fell silent during a slow call. The session ended before the
// client had replaced that connection, so the healthy member lost its partition and the call ran twice.
func TestSource_SessionOutlastsASilentConnection(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t, 1)
	b.produce(t, 0, "a")
	r := start(t, kafka.NewSource(b.config(), kgo.SeedBrokers(b.brokers...)), transporttest.SinkConfig{})
	running := r.sink.Next(t)

	var heartbeats atomic.Int32
	b.cluster.ControlKey(kmsg.Heartbeat.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
		b.cluster.KeepControl()
		staysUnanswered := heartbeats.Add(1) == 1
		return nil, nil, staysUnanswered
	})
	require.Eventually(t, func() bool { return heartbeats.Load() >= 3 }, deadline, tick)

	require.False(t, isClosed(running.Revoked), "the member should keep its partition")
	running.Settled()
	b.awaitCommitted(t, 0, 1)
}

func TestSource_OwnSessionRefused(t *testing.T) {
	t.Parallel()

	b := setup(t, 1, kfake.GroupMinSessionTimeout(30*time.Second))

	err := start(t, b.source(kgo.SessionTimeout(10*time.Second)), transporttest.SinkConfig{}).await(t)

	require.ErrorIs(t, err, kerr.InvalidSessionTimeout)
}
