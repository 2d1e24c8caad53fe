package jetstream_test

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	natsjs "github.com/nats-io/nats.go/jetstream"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/transports/jetstream"
	"github.com/semel-go/semel/transports/transporttest"
)

// threeDeliveries has the lowest MaxDeliver that the source accepts.
func threeDeliveries() natsjs.ConsumerConfig {
	return natsjs.ConsumerConfig{AckWait: time.Hour, MaxDeliver: 3}
}

// takeLastButOne uses two deliveries of the stream's only message. Its last one follows when the test calls release.
func (b *broker) takeLastButOne(t *testing.T) (release func()) {
	t.Helper()
	consumer, err := b.admin.Consumer(t.Context(), "orders", "shipping")
	require.NoError(t, err)
	m, err := consumer.Next(natsjs.FetchMaxWait(testkit.Timeout))
	require.NoError(t, err)
	require.NoError(t, m.Nak())
	m, err = consumer.Next(natsjs.FetchMaxWait(testkit.Timeout))
	require.NoError(t, err)
	return func() { require.NoError(t, m.Nak()) }
}

// Replicas stopped together. Each release went to the open pull of another one, until MaxDeliver dropped the message.
func TestMaxDeliver_ReplicasStopTogether(t *testing.T) {
	t.Parallel()

	b := newBroker(t, threeDeliveries())
	b.publish(t, event(1))
	sink, stop := consume(t, b.source())
	sink.Next(t)
	stops := []func(){stop}
	for range 3 {
		time.Sleep(100 * time.Millisecond) // the pulls then end at different times
		source := b.source()
		_, stop := consume(t, source)
		awaitBacklog(t, source, 1)
		stops = append(stops, stop)
	}

	var stopping sync.WaitGroup
	for _, stop := range stops {
		stopping.Go(stop)
	}
	stopping.Wait()

	require.EqualValues(t, 1, b.consumer(t).Delivered.Consumer, "deliveries")
}

// A message on its last delivery waits behind a slow handler of its key, and the shutdown returns it.
// The inbox must store it, however long that handler takes.
func TestMaxDeliver_StoredDuringShutdown(t *testing.T) {
	t.Parallel()

	b := setup(t, newBroker(t, threeDeliveries()))
	b.sent = 2
	b.publish(t, &handler.Message{ID: "last", Key: []byte("a"), Version: 1})
	release := b.takeLastButOne(t)
	b.publish(t, &handler.Message{ID: "slow", Key: []byte("a"), Version: 2})
	var isRunning atomic.Bool
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	in, err := inbox.New(b.Pool, "shipping", func(handling context.Context, tx pgx.Tx, msg *handler.Message) error {
		if !isRunning.Swap(true) {
			<-ctx.Done()
			time.Sleep(5 * time.Second) // longer than the source waits for a sink that takes nothing
		}
		return effect(handling, tx, msg)
	}, inbox.Config{Schema: b.Schema, Workers: 1})
	require.NoError(t, err)
	ended := make(chan error, 1)
	go func() { ended <- in.Run(ctx, b.source()) }()
	await(t, "the slow handler", isRunning.Load)
	release()
	await(t, "the last delivery", func() bool { return b.consumer(t).Delivered.Consumer == 4 })
	require.Zero(t, b.count(t, "inbox_messages"))

	stop()

	require.NoError(t, <-ended)
	require.Equal(t, 1, b.count(t, "inbox_messages"))
	b.replica(t, b.source(), effect)
	b.requirePromise(t, false)
}

// A source that pauses keeps its messages from the sink. A restart would then drop one that is on its last delivery.
func TestMaxDeliver_OfferedDuringPause(t *testing.T) {
	t.Parallel()

	b := newBroker(t, threeDeliveries())
	b.publish(t, event(1))
	b.takeLastButOne(t)()
	source, sink := b.source(), transporttest.NewSink(transporttest.SinkConfig{})
	var offers atomic.Int64
	consumeInto(t, source, sinkFunc(func(ctx context.Context, d *handler.Delivery) error {
		if offers.Add(1) == 1 {
			source.Pause()
			return errReturned
		}
		return sink.Deliver(ctx, d)
	}), sink)

	d := sink.Next(t)
	d.Message.Payload[0] = '!'
	d.Returned(errReturned)

	d = sink.Next(t)
	require.Equal(t, "{}", string(d.Message.Payload))
	d.Settled()
}

// A handler runs far into the shutdown, and is then cancelled. The sink must get the chance to store its message.
func TestMaxDeliver_OfferedAfterALongDrain(t *testing.T) {
	t.Parallel()

	b := newBroker(t, threeDeliveries())
	b.publish(t, event(1))
	b.takeLastButOne(t)()
	sink := transporttest.NewSink(transporttest.SinkConfig{})
	stop := consumeInto(t, b.source(), sink, transporttest.NewSink(transporttest.SinkConfig{}))
	d := sink.Next(t)
	go stop()

	time.Sleep(5 * time.Second) // longer than the source waits for a sink that takes nothing
	d.Returned(errReturned)

	sink.Next(t).Settled()
}

// The sink takes nothing, as when its database is down. The shutdown must end, and name the message.
func TestMaxDeliver_DropIsLogged(t *testing.T) {
	t.Parallel()

	b := newBroker(t, threeDeliveries())
	b.publish(t, event(1))
	b.takeLastButOne(t)()
	config, log := sourceConfig(b.url), &testkit.Log{}
	config.Logger = log.Logger(slog.LevelError)
	sink, stop := consume(t, jetstream.NewSource(config))
	sink.Next(t)

	stop()

	require.True(t, log.Has("JetStream is dropping a message", "stream_sequence=1"), log.String())
}
