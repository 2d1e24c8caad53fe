package rabbitmq_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/rabbitmq"
	"github.com/semel-go/semel/transports/transporttest"
)

// With handlers running and the broker unavailable, Close hung forever
// (go-rabbitmq#151, go-rabbitmq#174; watermill-amqp).
func TestSource_StopsInEveryBrokerState(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	tests := []struct {
		name  string
		fault func(*testNetwork)
	}{
		{name: "Available", fault: func(*testNetwork) {}},
		{name: "Down", fault: func(l *testNetwork) { l.cut(true) }},
		{name: "Silent", fault: func(l *testNetwork) { l.each((*testConn).blackHole) }},
		{name: "NotReading", fault: func(l *testNetwork) { l.each((*testConn).stall) }},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			l := &testNetwork{}
			config := b.sourceConfig()
			config.Dial, config.AMQP = l.dial, rareHeartbeats()
			config.RequestTimeout = testkit.ShortTimeout
			r := run(t, config, transporttest.SinkConfig{})
			b.publish(t, text("running"), text("running too"))
			first, second := r.next(t, "running"), r.next(t, "running too")

			tt.fault(l)
			r.cancel()
			first.Settled()
			select {
			case err := <-r.result:
				require.Fail(t, "Run returned while a handler was running", "%v", err)
			case <-time.After(config.RequestTimeout + time.Second):
			}
			second.Returned(errGiveBack)

			require.NoError(t, r.ended(t))
			require.Equal(t, 0, r.source.Stats().InFlight)
		})
	}
}

func TestSource_DrainTimeout(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	config := b.sourceConfig()
	config.DrainTimeout = 50 * time.Millisecond
	r := run(t, config, transporttest.SinkConfig{})
	b.publish(t, text("never answered"))
	r.next(t, "never answered")

	r.cancel()
	err := r.ended(t)

	require.ErrorContains(t, err, "1 deliveries were neither acknowledged nor returned within 50ms")
	require.Equal(t, 1, b.requeued(t))
}

func TestSource_StopsWhileItConnects(t *testing.T) {
	t.Parallel()

	l := &testNetwork{down: true}
	config := rabbitmq.SourceConfig{URL: "amqp://nowhere.invalid", Queue: "q", Dial: l.dial, Logger: quietLogger()}
	r := run(t, config, transporttest.SinkConfig{})
	require.Eventually(t, func() bool { return l.dialled() > 1 }, waitTimeout, tick)
	require.Equal(t, rabbitmq.Connecting, r.source.Stats().State)

	r.stop(t)
}
