package rabbitmq_test

import (
	"context"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/rabbitmq"
	"github.com/semel-go/semel/transports/transporttest"
)

// The peer accepts the connection and never responds. Publish returns when its
// context ends, and Close returns immediately.
func TestPublisher_BlackHole(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	l := &testNetwork{silent: true}
	p := b.newPublisher(t, rabbitmq.PublisherConfig{Dial: l.dial, ConnectTimeout: 50 * time.Millisecond})
	ctx, cancel := context.WithCancel(t.Context())
	result := make(chan error, 1)
	go func() { result <- publishOne(ctx, p, &handler.Message{ID: "a"}) }()
	require.Eventually(t, func() bool { return p.Stats().Failures > 1 }, waitTimeout, tick, "the publisher gave up")
	cancel()
	err := <-result

	require.ErrorContains(t, err, "no response within 50ms")
	require.True(t, handler.IsUnavailable(err))
	require.ErrorIs(t, err, context.Canceled)
	b.requireEmpty(t)
}

// Close does not wait for the connect timeout.
func TestPublisher_CloseInABlackHole(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	l := &testNetwork{silent: true}
	p := b.newPublisher(t, rabbitmq.PublisherConfig{Dial: l.dial, ConnectTimeout: time.Hour})
	result := make(chan error, 1)
	go func() { result <- publishOne(context.WithoutCancel(t.Context()), p, &handler.Message{ID: "a"}) }()
	require.Eventually(t, func() bool { return l.dialled() == 1 }, waitTimeout, tick)

	ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
	defer cancel()
	require.NoError(t, p.Close(ctx))
	require.Error(t, <-result)
}

// A source shuts down even if the peer does not respond.
func TestSource_StopsInABlackHole(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name  string
		fault func(*testNetwork) // when the consumer has a channel
	}{
		{name: "Connecting"},
		{name: "Declaring", fault: func(l *testNetwork) { l.each((*testConn).blackHole) }},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			l := &testNetwork{silent: tt.fault == nil}
			config := b.sourceConfig()
			config.Dial, config.ConnectTimeout, config.RequestTimeout = l.dial, time.Hour, time.Second
			reached := make(chan struct{}, 100)
			config.Declare = func(ch *amqp.Channel) error {
				tt.fault(l)
				reached <- struct{}{}
				_, err := ch.QueueDeclarePassive(b.queue, true, false, false, false, nil)
				return err
			}
			r := run(t, config, transporttest.SinkConfig{})
			if tt.fault == nil {
				require.Eventually(t, func() bool { return l.dialled() == 1 }, waitTimeout, tick)
			} else {
				<-reached
			}

			r.stop(t)
		})
	}
}
