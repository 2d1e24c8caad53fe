package rabbitmq_test

import (
	"bytes"
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/rabbitmq"
	"github.com/semel-go/semel/transports/transporttest"
)

// publishOne publishes one message and returns its result.
func publishOne(ctx context.Context, p *rabbitmq.Publisher, msg *handler.Message) error {
	return p.Publish(ctx, []*handler.Message{msg})[0]
}

// The broker confirms an unroutable message, and it counted as
// published (Brighter ADR 0063). Only that message fails, even if another has
// the same id.
func TestPublisher_Unroutable(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	p := b.newPublisher(t, rabbitmq.PublisherConfig{RoutingKey: func(msg *handler.Message) string {
		if msg.Type == "lost" {
			return b.queue + "-unbound"
		}
		return b.queue
	}})
	var msgs []*handler.Message
	for range 50 {
		msgs = append(msgs, &handler.Message{ID: "a"}, &handler.Message{ID: "a", Type: "lost"}, &handler.Message{ID: "b", Type: "lost"})
	}

	errs := p.Publish(t.Context(), msgs)

	for i, err := range errs {
		if msgs[i].Type == "" {
			require.NoError(t, err, "message %d", i)
			continue
		}
		require.ErrorIs(t, err, rabbitmq.ErrUnroutable, "message %d", i)
		require.ErrorContains(t, err, "NO_ROUTE")
		require.False(t, handler.IsPermanent(err))
	}
	require.Equal(t, 50, b.ready(t))

	// If the broker stores no message, returns and confirms arrive together.
	for i := range msgs {
		msgs[i] = &handler.Message{Type: "lost"}
	}
	for i, err := range p.Publish(t.Context(), msgs) {
		require.ErrorIs(t, err, rabbitmq.ErrUnroutable, "message %d", i)
	}
}

// Only OrderPaid has a subscriber, so OrderPlaced blocked its aggregate, and the error
// offered no way out. It names the manual's queue, which takes such events and keeps none.
func TestPublisher_EventWithoutSubscriber(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	exchange := b.queue
	require.NoError(t, b.channel.ExchangeDeclare(exchange, amqp.ExchangeTopic, false, true, false, false, nil))
	require.NoError(t, b.channel.QueueBind(b.queue, "OrderPaid", exchange, false, nil))
	p := b.newPublisher(t, rabbitmq.PublisherConfig{Exchange: exchange, RoutingKey: func(msg *handler.Message) string { return msg.Type }})
	placed := &handler.Message{ID: "1", Type: "OrderPlaced"}
	require.ErrorContains(t, publishOne(t.Context(), p, placed), "x-max-length 0")

	discard, err := b.channel.QueueDeclare("", false, false, true, false, amqp.Table{"x-queue-type": "classic", "x-max-length": 0})
	require.NoError(t, err)
	require.NoError(t, b.channel.QueueBind(discard.Name, "OrderPlaced", exchange, false, nil))

	require.NoError(t, publishOne(t.Context(), p, placed))
	require.NoError(t, publishOne(t.Context(), p, &handler.Message{ID: "2", Type: "OrderPaid"}))
	require.ErrorIs(t, publishOne(t.Context(), p, &handler.Message{ID: "3", Type: "OrderShipped"}), rabbitmq.ErrUnroutable)
	require.Equal(t, 1, b.ready(t))
	_, kept, err := b.channel.Get(discard.Name, true)
	require.NoError(t, err)
	require.False(t, kept)
}

// The delayed message exchange returns each delayed message, although it delivers it later. The error
// advised a binding, which cannot help there.
func TestPublisher_DelayedExchange(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	// The broker lacks that plugin. A missing binding causes the same return.
	p := b.newPublisher(t, rabbitmq.PublisherConfig{RoutingKey: func(*handler.Message) string { return b.queue + "-unbound" }})

	err := publishOne(t.Context(), p, &handler.Message{ID: "1", Headers: handler.Headers{{Name: "x-delay", Value: []byte("5000")}}})

	require.ErrorIs(t, err, rabbitmq.ErrUnroutable)
	require.ErrorContains(t, err, "rabbitmq_delayed_message_exchange is not supported")
	require.ErrorContains(t, err, "use a timer")
	require.False(t, handler.IsPermanent(err), "another exchange may only lack a binding")
	require.NotContains(t, publishOne(t.Context(), p, &handler.Message{ID: "2"}).Error(), "timer")
}

// The broker nacks a message because the queue is full. The outcome is
// unknown, and the error is not permanent.
func TestPublisher_Nack(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	_, err := b.channel.QueueDelete(b.queue, false, false, false)
	require.NoError(t, err)
	b.declare(t, amqp.Table{"x-max-length": int32(1), "x-overflow": "reject-publish"})
	p := b.newPublisher(t, rabbitmq.PublisherConfig{})

	require.NoError(t, publishOne(t.Context(), p, &handler.Message{ID: "a"}))
	err = publishOne(t.Context(), p, &handler.Message{ID: "b"})

	require.ErrorIs(t, err, rabbitmq.ErrNotConfirmed)
	require.ErrorContains(t, err, "queue may be full")
	require.False(t, handler.IsPermanent(err))
	require.Equal(t, uint64(0), p.Stats().Failures, "a nack is not a connection failure")
}

// The connection is lost between publish and confirm; the wait for the
// confirm hung for ever (amqp091-go#182).
func TestPublisher_ConnectionLostBeforeTheConfirm(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	l := &testNetwork{}
	p := b.newPublisher(t, rabbitmq.PublisherConfig{Dial: l.dial})
	require.NoError(t, publishOne(t.Context(), p, &handler.Message{ID: "a"}))
	l.each(func(w *testConn) { w.blockReads(true) })
	result := make(chan error, 1)
	go func() { result <- publishOne(context.WithoutCancel(t.Context()), p, &handler.Message{ID: "b"}) }()
	testkit.Await(t, "the message at the broker", func() bool { return b.ready(t) == 2 })
	l.cut(false)

	err := <-result
	require.ErrorContains(t, err, "before the broker confirmed it")
	require.True(t, handler.IsUnavailable(err))
	require.False(t, handler.IsPermanent(err))
	require.NoError(t, publishOne(t.Context(), p, &handler.Message{ID: "b"}), "the publisher recovers")
}

// The broker stops responding, and TCP reports no error.
func TestPublisher_NoConfirm(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	l := &testNetwork{}
	p := b.newPublisher(t, rabbitmq.PublisherConfig{Dial: l.dial, RequestTimeout: testkit.ShortTimeout})
	require.NoError(t, publishOne(t.Context(), p, &handler.Message{ID: "a"}))
	l.each((*testConn).blackHole)

	err := publishOne(t.Context(), p, &handler.Message{ID: "b"})

	require.True(t, handler.IsUnavailable(err), "%v", err)
	if last := p.Stats().LastError; last != nil { // nil: it has connected again already
		require.ErrorContains(t, last, "none of 1 within "+testkit.ShortTimeout.String())
	}
	require.NoError(t, publishOne(t.Context(), p, &handler.Message{ID: "b"}), "the publisher recovers")
	require.Equal(t, 2, l.dialled())
}

// The broker blocks publishers during a memory alarm. The publisher
// waits and reports the state Blocked.
func TestPublisher_Blocked(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	const beyondTimeout = testkit.ShortTimeout * 3 / 2
	b := setup(t)
	l := &testNetwork{}
	p := b.newPublisher(t, rabbitmq.PublisherConfig{Dial: l.dial, RequestTimeout: testkit.ShortTimeout})
	require.NoError(t, publishOne(t.Context(), p, &handler.Message{ID: "a"}))
	l.each(func(w *testConn) { w.inject(10, 60, append([]byte{10}, "low on mem"...)) })
	require.Eventually(t, func() bool { return p.Stats().State == rabbitmq.Blocked }, waitTimeout, tick)

	ctx, cancel := context.WithTimeout(t.Context(), beyondTimeout)
	defer cancel()
	err := publishOne(ctx, p, &handler.Message{ID: "b"})
	require.ErrorIs(t, err, context.DeadlineExceeded)
	require.ErrorContains(t, err, "it is blocking publishers")
	require.True(t, handler.IsBrokerDown(err), "a relay must not blame an unsent event")
	require.True(t, handler.IsUnavailable(err))

	result := make(chan error, 1)
	go func() { result <- publishOne(context.WithoutCancel(t.Context()), p, &handler.Message{ID: "b"}) }()
	l.each(func(w *testConn) { w.inject(10, 61, nil) })
	require.NoError(t, <-result)
	require.Equal(t, rabbitmq.Publishing, p.Stats().State)
	require.Equal(t, 2, b.ready(t))

	// The publisher also waits for a message that was unconfirmed when the alarm
	// began.
	l.each(func(w *testConn) { w.blockReads(true) })
	go func() { result <- publishOne(context.WithoutCancel(t.Context()), p, &handler.Message{ID: "c"}) }()
	testkit.Await(t, "the message at the broker", func() bool { return b.ready(t) == 3 })
	l.each(func(w *testConn) { w.inject(10, 60, append([]byte{10}, "low on mem"...)) })
	require.Eventually(t, func() bool { return p.Stats().State == rabbitmq.Blocked }, waitTimeout, tick)
	select {
	case err := <-result:
		require.Fail(t, "the publisher did not wait", "%v", err)
	case <-time.After(beyondTimeout):
	}
	l.each(func(w *testConn) { w.blockReads(false) })
	require.NoError(t, <-result)
	require.Equal(t, 1, l.dialled(), "the connection was replaced")
}

func TestPublisher_BrokerUnavailable(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	l := &testNetwork{down: true}
	p := b.newPublisher(t, rabbitmq.PublisherConfig{Dial: l.dial})
	publishBriefly := func() error {
		ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
		defer cancel()
		return publishOne(ctx, p, &handler.Message{ID: "a"})
	}
	require.Error(t, publishBriefly()) // the first call starts to connect
	testkit.Await(t, "a failed connection", func() bool { return p.Stats().LastError != nil })

	err := publishBriefly()
	require.ErrorIs(t, err, context.DeadlineExceeded)
	require.ErrorContains(t, err, errNetworkDown.Error(), "the error includes the cause of the outage")
	require.True(t, handler.IsBrokerDown(err), "a relay must not blame an unsent event")
	require.True(t, handler.IsUnavailable(err))

	l.restore()
	require.NoError(t, publishOne(t.Context(), p, &handler.Message{ID: "a"}))
}

// A message that exceeds an AMQP limit fails permanently. Other messages
// succeed, and the channel and connection stay open.
func TestPublisher_ExceedsAMQPLimits(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	key := b.queue
	p := b.newPublisher(t, rabbitmq.PublisherConfig{MaxPayload: 100, ExchangeOf: byTopic, RoutingKey: func(msg *handler.Message) string { return key + msg.Type }})
	tests := []struct {
		name string
		msg  *handler.Message
		want string
	}{
		{name: "Payload", msg: &handler.Message{Payload: make([]byte, 101)}, want: "payload too large: 101 bytes, limit 100"},
		{name: "RoutingKey", msg: &handler.Message{Type: strings.Repeat("k", 256)}, want: "routing key must have at most 255 bytes"},
		{name: "Exchange", msg: &handler.Message{Origin: handler.Origin{Topic: strings.Repeat("e", 256)}}, want: "exchange must have at most 255 bytes"},
		{name: "HeaderName", msg: &handler.Message{Headers: handler.Headers{{Name: strings.Repeat("n", 256)}}}, want: "header name of 256 bytes"},
		{name: "Headers", msg: &handler.Message{Headers: handler.Headers{{Name: "n", Value: make([]byte, 131_072)}}}, want: "headers of 131"},
		{name: "Nil", msg: nil, want: "message is nil"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			errs := p.Publish(t.Context(), []*handler.Message{{ID: "before"}, tt.msg, {ID: "after"}})

			require.NoError(t, errs[0])
			require.ErrorContains(t, errs[1], tt.want)
			require.True(t, handler.IsPermanent(errs[1]))
			require.NoError(t, errs[2])
			require.Equal(t, uint64(0), p.Stats().Failures)
		})
	}
	// Headers just below the limit are accepted.
	most := handler.Headers{{Name: "n", Value: bytes.Repeat([]byte("v"), 128_000)}}
	require.NoError(t, publishOne(t.Context(), p, &handler.Message{ID: "most", Headers: most}))
}

// Large payloads succeed. Values too long for a property are sent as headers.
func TestPublisher_LargeMessage(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	p := b.newPublisher(t, rabbitmq.PublisherConfig{})
	long := strings.Repeat("x", 10_000)
	msg := &handler.Message{
		ID: long, Type: long, CorrelationID: long, ContentType: long,
		OccurredAt: time.Date(1969, 7, 20, 20, 17, 40, 5, time.UTC), // before the property's epoch
		Payload:    bytes.Repeat([]byte{0, 0xff, 'x', 1, 2}, services.Size(200<<10, 2<<20)),
	}
	require.NoError(t, publishOne(t.Context(), p, msg))

	r := run(t, b.sourceConfig(), transporttest.SinkConfig{})
	got := r.sink.Next(t)
	require.Equal(t, []string{long, long, long, long}, []string{got.Message.ID, got.Message.Type, got.Message.CorrelationID, got.Message.ContentType})
	require.True(t, msg.OccurredAt.Equal(got.Message.OccurredAt))
	require.True(t, bytes.Equal(msg.Payload, got.Message.Payload))
	got.Settled()
	r.stop(t)
}

func TestPublisher_Window(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	const messages, window = 100, 3
	b := setup(t)
	l := &testNetwork{}
	p := b.newPublisher(t, rabbitmq.PublisherConfig{Window: window, Dial: l.dial})
	require.NoError(t, publishOne(t.Context(), p, &handler.Message{ID: "first"}))
	l.each(func(w *testConn) { w.blockReads(true) })
	msgs := make([]*handler.Message, messages)
	for i := range msgs {
		msgs[i] = &handler.Message{ID: fmt.Sprint(i)}
	}
	results := make(chan []error, 1)
	go func() { results <- p.Publish(context.WithoutCancel(t.Context()), msgs) }()

	testkit.Await(t, "a full window at the broker", func() bool { return b.ready(t) == 1+window })
	testkit.Never(t, "more unconfirmed messages than the window", 100*time.Millisecond, func() bool { return b.ready(t) > 1+window })
	l.each(func(w *testConn) { w.blockReads(false) })

	for _, err := range <-results {
		require.NoError(t, err)
	}
	require.Equal(t, 1+messages, b.ready(t))
	testkit.AwaitCount(t, "messages in flight", 0, func() int { return p.Stats().InFlight })
}

func TestPublisher_Close(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	l := &testNetwork{}
	p := b.newPublisher(t, rabbitmq.PublisherConfig{Dial: l.dial, RequestTimeout: time.Hour, AMQP: rareHeartbeats()})
	require.NoError(t, publishOne(t.Context(), p, &handler.Message{ID: "a"}))
	testkit.AwaitCount(t, "messages in flight", 0, func() int { return p.Stats().InFlight }) // Publish may return before the count drops
	l.each((*testConn).blackHole)
	result := make(chan error, 1)
	go func() { result <- publishOne(context.WithoutCancel(t.Context()), p, &handler.Message{ID: "b"}) }()
	require.Eventually(t, func() bool { return p.Stats().InFlight == 1 }, waitTimeout, tick)

	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	began := time.Now()
	err := p.Close(ctx)

	require.Less(t, time.Since(began), waitTimeout, "Close does not wait for the request timeout")
	require.ErrorContains(t, err, "1 messages were not confirmed")
	require.True(t, handler.IsUnavailable(<-result))
	require.ErrorIs(t, publishOne(t.Context(), p, &handler.Message{ID: "c"}), rabbitmq.ErrPublisherClosed)
	require.Equal(t, rabbitmq.Stopped, p.Stats().State)
	require.NoError(t, p.Close(t.Context()), "closing twice is harmless")
}
