package rabbitmq_test

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/rabbitmq"
	"github.com/semel-go/semel/transports/transporttest"
)

func TestSource_Backlog(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	r := run(t, b.sourceConfig(), transporttest.SinkConfig{})
	r.source.Pause()
	r.await(t, rabbitmq.Paused)
	b.publish(t, text("1"), text("2"), text("3"))
	testkit.Await(t, "three ready messages", func() bool { return b.ready(t) == 3 })

	for range 2 {
		backlog, err := r.source.Backlog(t.Context())
		require.NoError(t, err)
		require.Equal(t, map[string]int64{b.queue: 3}, backlog)
	}

	r.stop(t)
	_, err := r.source.Backlog(t.Context())
	require.ErrorContains(t, err, "not connected")
}

func TestSource_BacklogWithoutABroker(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	var isBack atomic.Bool
	config := setup(t).sourceConfig()
	config.Dial = func(ctx context.Context, network, addr string) (net.Conn, error) {
		if !isBack.Load() {
			return nil, errors.New("no route to host")
		}
		return new(net.Dialer).DialContext(ctx, network, addr)
	}
	r := run(t, config, transporttest.SinkConfig{})
	isDown := func() bool {
		_, err := r.source.Backlog(t.Context())
		return handler.IsBrokerDown(err)
	}
	testkit.AwaitWithin(t, "an error that the broker is down", waitTimeout, isDown)

	isBack.Store(true)
	r.await(t, rabbitmq.Consuming)

	require.False(t, isDown())
	r.stop(t)
}
