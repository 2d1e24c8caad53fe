package rabbitmq_test

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/url"
	"os"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/certtest"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/rabbitmq"
)

// joinBundle has a connected publisher whose writes a test can count, delay and break.
type joinBundle struct {
	*testBundle
	publisher *rabbitmq.Publisher
	log       testkit.Log

	prepared, writes atomic.Int64

	// nextWrite, if set, replaces one write.
	nextWrite atomic.Pointer[writeFunc]
}

type writeFunc func(conn net.Conn, b []byte) (int, error)

type joinConn struct {
	net.Conn
	bundle *joinBundle
}

func (c joinConn) Write(b []byte) (int, error) {
	c.bundle.writes.Add(1)
	if write := c.bundle.nextWrite.Swap(nil); write != nil {
		return (*write)(c.Conn, b)
	}
	return c.Conn.Write(b)
}

// setupJoin disables the timeout and the heartbeats, so a test hangs if bytes stay collected.
func setupJoin(t *testing.T, options ...func(*testing.T, *rabbitmq.PublisherConfig)) *joinBundle {
	t.Helper()
	b := &joinBundle{testBundle: setup(t)}
	config := rabbitmq.PublisherConfig{
		URL: b.url, RequestTimeout: time.Hour, AMQP: rareHeartbeats(), Logger: b.log.Logger(slog.LevelWarn), ExchangeOf: byTopic,
		RoutingKey: func(*handler.Message) string {
			b.prepared.Add(1)
			return b.queue
		},
		Dial: func(ctx context.Context, network, addr string) (net.Conn, error) {
			conn, err := new(net.Dialer).DialContext(ctx, network, addr)
			return joinConn{conn, b}, err
		},
	}
	for _, option := range options {
		option(t, &config)
	}
	b.publisher = rabbitmq.NewPublisher(config)
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), waitTimeout)
		defer cancel()
		require.NoError(t, b.publisher.Close(ctx))
	})
	require.NoError(t, <-b.start(t.Context(), &handler.Message{ID: "first"}))
	return b
}

// start publishes each message in a call of its own. The results come in any order.
func (b *joinBundle) start(ctx context.Context, msgs ...*handler.Message) <-chan error {
	results := make(chan error, len(msgs))
	for _, msg := range msgs {
		go func() {
			ctx, cancel := context.WithTimeout(ctx, waitTimeout/2) // before the first heartbeat
			defer cancel()
			results <- publishOne(ctx, b.publisher, msg)
		}()
	}
	return results
}

// offerTogether starts to publish msgs while the write of another message keeps the publisher busy.
// That write continues at the call of release.
func (b *joinBundle) offerTogether(ctx context.Context, t *testing.T, msgs []*handler.Message) (results <-chan error, release func()) {
	t.Helper()
	busy, released := make(chan struct{}), make(chan struct{})
	release = sync.OnceFunc(func() { close(released) })
	t.Cleanup(release)
	b.nextWrite.Store(new(writeFunc(func(conn net.Conn, bytes []byte) (int, error) {
		close(busy)
		<-released
		return conn.Write(bytes)
	})))
	b.start(t.Context(), &handler.Message{ID: "busy"})
	<-busy
	b.prepared.Store(0)
	b.writes.Store(0)
	results = b.start(ctx, msgs...)
	testkit.AwaitCount(t, "prepared messages", int64(len(msgs)), b.prepared.Load)
	return results, release
}

func payloads(n, size int) []*handler.Message {
	msgs := make([]*handler.Message, n)
	for i := range msgs {
		msgs[i] = &handler.Message{ID: fmt.Sprint(i), Payload: bytes.Repeat([]byte{byte(i)}, size)}
	}
	return msgs
}

// overTLS leads the publisher through a proxy that ends TLS.
func overTLS(t *testing.T, config *rabbitmq.PublisherConfig) {
	t.Helper()
	ca := certtest.NewCA(t, "test")
	listener, err := tls.Listen("tcp", "127.0.0.1:0", ca.Issue(t, "broker").ServerConfig())
	require.NoError(t, err)
	t.Cleanup(func() { _ = listener.Close() })
	address, err := url.Parse(config.URL)
	require.NoError(t, err)
	broker, err := new(net.Dialer).DialContext(t.Context(), "tcp", address.Host)
	require.NoError(t, err)
	t.Cleanup(func() { _ = broker.Close() })
	go func() {
		client, err := listener.Accept()
		if err != nil {
			return
		}
		defer func() { _ = client.Close() }()
		go func() { _, _ = io.Copy(broker, client) }()
		_, _ = io.Copy(client, broker)
	}()

	roots := x509.NewCertPool()
	require.True(t, roots.AppendCertsFromPEM([]byte(ca.Cert)))
	address.Scheme, address.Host = "amqps", listener.Addr().String()
	config.URL, config.AMQP.TLSClientConfig = address.String(), &tls.Config{RootCAs: roots, MinVersion: tls.VersionTLS12}
}

func TestPublisher_JoinsWrites(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	const messages = 200
	plain := func(*testing.T, *rabbitmq.PublisherConfig) {}
	tests := []struct {
		name   string
		option func(*testing.T, *rabbitmq.PublisherConfig)
		size   int
	}{
		{name: "Plain", option: plain, size: 10},
		{name: "TLS", option: overTLS, size: 10},
		{name: "FullWindow", option: func(_ *testing.T, config *rabbitmq.PublisherConfig) { config.Window = 25 }, size: 10},
		{name: "BeyondTheBuffer", option: plain, size: 2_000},
		{name: "BeyondTheBufferOverTLS", option: overTLS, size: 2_000},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setupJoin(t, tt.option)
			msgs := payloads(messages, tt.size)
			results, release := b.offerTogether(t.Context(), t, msgs)

			release()

			want := map[string]string{"first": "", "busy": ""}
			for _, msg := range msgs {
				require.NoError(t, <-results)
				want[msg.ID] = string(msg.Payload)
			}
			t.Logf("%d writes", b.writes.Load())
			require.Less(t, b.writes.Load(), int64(messages/4))
			require.Equal(t, len(want), b.ready(t))
			for range len(want) {
				d, _, err := b.channel.Get(b.queue, true)
				require.NoError(t, err)
				require.Equal(t, want[d.MessageId], string(d.Body))
			}
		})
	}
}

// A call offers its messages one at a time, so the next one is ready only if the caller can run.
// With one processor, the count does not depend on the speed of another thread.
//
//nolint:paralleltest // It changes GOMAXPROCS.
func TestPublisher_JoinsWritesOfOneCall(t *testing.T) {
	services.Slow(t)
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))

	const messages = 2_000
	b := setupJoin(t)
	b.writes.Store(0)

	for _, err := range b.publisher.Publish(t.Context(), payloads(messages, 10)) {
		require.NoError(t, err)
	}

	t.Logf("%d writes", b.writes.Load())
	require.Less(t, b.writes.Load(), int64(messages/4))
}

// The first message to an exchange makes the publisher wait for a check, in the middle of joined messages.
func TestPublisher_RequestAmidJoinedWrites(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setupJoin(t)
	require.NoError(t, b.channel.QueueBind(b.queue, b.queue, "amq.direct", false, nil))
	msgs := append(payloads(20, 10), to("amq.direct", "checked"))
	results, release := b.offerTogether(t.Context(), t, msgs)

	release()

	for range msgs {
		require.NoError(t, <-results)
	}
}

// A joined write times out halfway. The broker has some of its messages, so none may count as unsent.
func TestPublisher_JoinedWriteFails(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setupJoin(t)
	msgs := payloads(20, 10)
	results, release := b.offerTogether(t.Context(), t, msgs)
	var joined atomic.Int64
	b.nextWrite.Store(new(writeFunc(func(conn net.Conn, all []byte) (int, error) {
		joined.Store(int64(bytes.Count(all, []byte(b.queue))))
		n, _ := conn.Write(all[:len(all)/2])
		return n, os.ErrDeadlineExceeded
	})))

	release()

	var unknown int64
	for range msgs {
		// A message that came too late for that write succeeds on the next connection. The broker
		// may also confirm one from the first half in time.
		if err := <-results; err != nil {
			unknown++
			require.ErrorContains(t, err, "before the broker confirmed it")
			require.True(t, handler.IsUnavailable(err))
			require.False(t, handler.IsBrokerDown(err))
		}
	}
	require.GreaterOrEqual(t, unknown, (joined.Load()+1)/2)
	require.NoError(t, <-b.start(t.Context(), &handler.Message{ID: "later"}), "the publisher recovers")
	require.True(t, b.log.Has("send messages", os.ErrDeadlineExceeded.Error()), b.log.String())
}

// The publisher takes no message ahead while it writes, so a caller that gives up knows that its message is unsent.
func TestPublisher_OfferCancelledDuringAWrite(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setupJoin(t)
	ctx, cancel := context.WithCancel(t.Context())
	msgs := payloads(20, 10)
	results, release := b.offerTogether(ctx, t, msgs)

	cancel()

	for range msgs {
		err := <-results
		require.ErrorIs(t, err, context.Canceled)
		require.NotContains(t, err.Error(), "confirm")
	}
	release()
	require.NoError(t, b.publisher.Close(t.Context()))
	require.Equal(t, 2, b.ready(t), "only the messages first and busy")
}

// The broker has stopped reading, as in a memory alarm. Close still ends with its context.
func TestPublisher_CloseDuringAJoinedWrite(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	l := &testNetwork{}
	b := setupJoin(t, func(_ *testing.T, config *rabbitmq.PublisherConfig) { config.Dial = l.dial })
	testkit.AwaitCount(t, "messages in flight", 0, func() int { return b.publisher.Stats().InFlight })
	l.each((*testConn).stall)
	results := b.start(t.Context(), &handler.Message{ID: "stuck"})
	testkit.AwaitCount(t, "messages in flight", 1, func() int { return b.publisher.Stats().InFlight })
	ctx, cancel := context.WithCancel(t.Context())
	cancel()

	require.ErrorContains(t, b.publisher.Close(ctx), "1 messages were not confirmed")
	require.ErrorContains(t, <-results, "before the broker confirmed it")
}

// On a slow network, the writes of one window can take longer than a caller waits. The publisher
// must pass on the confirms in between.
func TestPublisher_ConfirmsBetweenJoinedWrites(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setupJoin(t)
	msgs := payloads(100, 60_000)
	results, release := b.offerTogether(t.Context(), t, msgs)
	var confirmedEarly atomic.Bool
	var slowly writeFunc
	slowly = func(conn net.Conn, bytes []byte) (int, error) {
		if len(results) > 0 {
			confirmedEarly.Store(true)
		} else {
			b.nextWrite.Store(&slowly)
			time.Sleep(50 * time.Millisecond)
		}
		return conn.Write(bytes)
	}
	b.nextWrite.Store(&slowly)

	release()

	testkit.AwaitCount(t, "results", len(msgs), func() int { return len(results) })
	require.True(t, confirmedEarly.Load(), "no caller had its result before the last write")
}
