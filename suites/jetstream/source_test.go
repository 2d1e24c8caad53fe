package jetstream_test

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	natsjs "github.com/nats-io/nats.go/jetstream"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/transports/jetstream"
	"github.com/semel-go/semel/transports/transporttest"
)

// refusal returns the error with which source ends at its start.
func refusal(t *testing.T, source *jetstream.Source) error {
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
	defer cancel()
	return source.Run(ctx, transporttest.NewSink(transporttest.SinkConfig{Settle: true}))
}

// awaitOutage waits until source reports an outage whose error has this text.
func awaitOutage(t *testing.T, source *jetstream.Source, text string) {
	t.Helper()
	await(t, "an outage with "+text, func() bool {
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		defer cancel()
		_, err := source.Backlog(ctx)
		return handler.IsBrokerDown(err) && strings.Contains(err.Error(), text)
	})
}

func awaitBacklog(t *testing.T, source *jetstream.Source, want int64) {
	t.Helper()
	await(t, fmt.Sprint("a backlog of ", want), func() bool {
		backlog, _ := source.Backlog(t.Context())
		got, ok := backlog["orders/shipping"]
		return ok && got == want
	})
}

func TestSource_RefusesUnsafeConsumers(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name, want string
		config     natsjs.ConsumerConfig
		ordered    bool
	}{
		{name: "AckAll", want: "AckPolicy is AckAll", config: natsjs.ConsumerConfig{AckPolicy: natsjs.AckAllPolicy}},
		{name: "AckNone", want: "AckPolicy is AckNone", config: natsjs.ConsumerConfig{AckPolicy: natsjs.AckNonePolicy}},
		{name: "HeadersOnly", want: "HeadersOnly", config: natsjs.ConsumerConfig{HeadersOnly: true}},
		{name: "Inactive", want: "InactiveThreshold is 1h", config: natsjs.ConsumerConfig{Name: "shipping", InactiveThreshold: time.Hour}},
		{name: "MaxDeliver", want: "MaxDeliver is 2", config: natsjs.ConsumerConfig{MaxDeliver: 2}},
		{name: "AckWait", want: "AckWait or BackOff has 999ms", config: natsjs.ConsumerConfig{AckWait: 999 * time.Millisecond}},
		{name: "BackOff", want: "AckWait or BackOff has 1ms", config: natsjs.ConsumerConfig{BackOff: []time.Duration{time.Minute, time.Millisecond}}},
		{name: "Push", want: "DeliverSubject", config: natsjs.ConsumerConfig{DeliverSubject: "pushed"}},
		{name: "Priority", want: "PriorityPolicy", config: natsjs.ConsumerConfig{PriorityPolicy: natsjs.PriorityPolicyOverflow, PriorityGroups: []string{"a"}}},
		{name: "Unordered", want: "MaxAckPending is 1000", ordered: true},
		{name: "Missing", want: "consumer not found", config: natsjs.ConsumerConfig{Name: "other"}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := newBroker(t, tt.config)
			config := sourceConfig(b.url)
			config.Ordered = tt.ordered

			require.ErrorContains(t, refusal(t, jetstream.NewSource(config)), tt.want)
		})
	}
}

// An operator turns on HeadersOnly while the source runs. No message may reach the sink without its payload.
func TestSource_ConsumerBecomesUnsafe(t *testing.T) {
	t.Parallel()

	b := newBroker(t, natsjs.ConsumerConfig{AckWait: ackWait})
	source := b.source()
	sink, _ := consume(t, source)
	b.publish(t, event(1))
	sink.Next(t).Settled()
	awaitBacklog(t, source, 0)

	b.setConsumer(t, natsjs.ConsumerConfig{AckWait: ackWait, HeadersOnly: true})
	b.publish(t, event(2))
	awaitOutage(t, source, "HeadersOnly")
	sink.RequireQuiet(t)
	b.setConsumer(t, natsjs.ConsumerConfig{AckWait: ackWait})

	require.Equal(t, "{}", string(sink.Next(t).Message.Payload))
}

func TestSource_ObeysLimitsOfPulls(t *testing.T) {
	t.Parallel()

	b := newBroker(t, natsjs.ConsumerConfig{MaxRequestBatch: 2, MaxRequestExpires: 100 * time.Millisecond})
	b.publish(t, event(1))

	sink, _ := consume(t, b.source())

	require.Equal(t, "evt_1", sink.Next(t).Message.ID)
}

func TestSource_HoldsAtMostPrefetch(t *testing.T) {
	t.Parallel()

	b := newBroker(t, natsjs.ConsumerConfig{AckWait: time.Hour})
	b.publish(t, event(1), event(2), event(3))
	config := sourceConfig(b.url)
	config.Prefetch = 2
	source := jetstream.NewSource(config)
	sink, _ := consume(t, source)

	first, _ := sink.Next(t), sink.Next(t)
	sink.RequireQuiet(t)
	awaitBacklog(t, source, 3) // held messages count too
	first.Settled()

	sink.Next(t)
	awaitBacklog(t, source, 2)
}

// A shutdown releases its messages, so that another replica need not wait for AckWait.
func TestSource_ReleasesAtShutdown(t *testing.T) {
	t.Parallel()

	b := newBroker(t, natsjs.ConsumerConfig{AckWait: time.Hour})
	b.publish(t, event(1))
	sink, stop := consume(t, b.source())
	sink.Next(t)

	stop()

	next, _ := consume(t, b.source())
	next.Next(t)
	require.EqualValues(t, 2, b.consumer(t).Delivered.Consumer, "deliveries")
}

// The client's Fetch takes a producer's empty message with the header Status for the end of the pull.
func TestSource_EmptyMessageWithStatus(t *testing.T) {
	t.Parallel()

	b := newBroker(t, natsjs.ConsumerConfig{})
	b.send(t, nats.Header{"Nats-Msg-Id": {"evt_1"}, "Status": {"408"}}, "")

	sink, _ := consume(t, b.source())

	require.Equal(t, "evt_1", sink.Next(t).Message.ID)
}

type sinkFunc func(context.Context, *handler.Delivery) error

func (f sinkFunc) Deliver(ctx context.Context, d *handler.Delivery) error { return f(ctx, d) }

// A full inbox still takes a message that is near MaxDeliver. That message must not wait behind a blocked one.
func TestSource_NearLimitPassesBlockedMessages(t *testing.T) {
	t.Parallel()

	b := newBroker(t, natsjs.ConsumerConfig{AckWait: time.Hour, MaxDeliver: 3})
	b.publish(t, event(1))
	sink := transporttest.NewSink(transporttest.SinkConfig{})
	var isBlocked atomic.Bool
	consumeInto(t, b.source(), sinkFunc(func(ctx context.Context, d *handler.Delivery) error {
		if d.Message.ID == "evt_1" {
			return sink.Deliver(ctx, d)
		}
		isBlocked.Store(true)
		<-ctx.Done()
		return ctx.Err()
	}), sink)
	first := sink.Next(t)
	b.publish(t, event(2))
	await(t, "a blocked delivery", isBlocked.Load)

	first.Returned(errReturned)

	require.True(t, sink.Next(t).NearLimit)
}

// The server stays away until the client has used up its 60 reconnects, and has closed for good.
func TestRestart_BeyondTheClientsLimit(t *testing.T) {
	t.Parallel()

	b := newBroker(t, natsjs.ConsumerConfig{AckWait: ackWait})
	var closed atomic.Int64
	options := []nats.Option{
		nats.MaxReconnects(nats.DefaultMaxReconnect), nats.ReconnectWait(time.Millisecond), nats.ReconnectJitter(0, 0),
		nats.ClosedHandler(func(*nats.Conn) { closed.Add(1) }),
	}
	source, publisher := b.source(options...), b.publisher(t, options...)
	sink, _ := consume(t, source)
	require.NoError(t, publisher.Publish(t.Context(), []*handler.Message{event(1)})[0])
	held := sink.Next(t)

	b.servers[0].kill()
	await(t, "two closed clients", func() bool { return closed.Load() >= 2 })
	held.Settled()
	awaitOutage(t, source, b.servers[0].clients.Addr())
	require.True(t, handler.IsBrokerDown(publisher.Publish(t.Context(), []*handler.Message{event(2)})[0]))
	b.servers[0].start(t)

	retry(t, func(ctx context.Context) error { return publisher.Publish(ctx, []*handler.Message{event(2)})[0] })
	for id := ""; id != "evt_2"; {
		d := sink.Next(t)
		id = d.Message.ID
		d.Settled()
	}
	await(t, "all acknowledgements", func() bool {
		sink.ReturnAll(errReturned) // the restart can cause a late copy
		return b.unacknowledged(t) == 0
	})
}

func TestSource_StartsDuringAnOutage(t *testing.T) {
	t.Parallel()

	b := newBroker(t, natsjs.ConsumerConfig{})
	b.publish(t, event(1))
	b.servers[0].kill()
	source := b.source()
	sink, _ := consume(t, source)
	awaitOutage(t, source, "connect to")

	b.servers[0].start(t)

	sink.Next(t)
}

// The network drops all packets, and closes no connection.
func TestSource_SilentConnection(t *testing.T) {
	t.Parallel()

	b := newBroker(t, natsjs.ConsumerConfig{})
	var isGivenUp atomic.Bool
	source := b.source(nats.DisconnectErrHandler(func(*nats.Conn, error) { isGivenUp.Store(true) }))
	sink, _ := consume(t, source)
	awaitBacklog(t, source, 0)

	b.servers[0].clients.Pause()
	awaitOutage(t, source, b.servers[0].clients.Addr())
	await(t, "the end of the silent connection", isGivenUp.Load)
	b.servers[0].clients.Resume()

	b.publish(t, event(1))
	sink.Next(t)
}

func TestSource_ConsumerPausedOnTheServer(t *testing.T) {
	t.Parallel()

	b := newBroker(t, natsjs.ConsumerConfig{PauseUntil: new(time.Now().Add(time.Hour))})
	source := b.source()
	consume(t, source)

	awaitOutage(t, source, "paused on the server")
}

// A recreated stream gives its first message the number of a message that the source still holds.
// The acknowledgement of the old message must not reach the new one.
func TestSource_RecreatedStream(t *testing.T) {
	t.Parallel()

	b := newBroker(t, natsjs.ConsumerConfig{AckWait: time.Hour})
	b.publish(t, event(1))
	source := b.source()
	sink, stop := consume(t, source)
	old := sink.Next(t)

	require.NoError(t, b.admin.DeleteStream(t.Context(), "orders"))
	awaitOutage(t, source, "not found")
	b.createStream(t)
	b.setConsumer(t, natsjs.ConsumerConfig{AckWait: time.Hour})
	b.publish(t, event(2))
	sink.Next(t)
	old.Settled()
	stop()

	require.Equal(t, 1, b.unacknowledged(t))
}

// A full source has no open pull, so it did not hear of the deletion. Its acknowledgement then removed a new
// message, which another replica held.
func TestSource_RecreatedStreamWhileFull(t *testing.T) {
	t.Parallel()

	for name, lose := range map[string]func(*testing.T, *broker){
		"Deleted": func(t *testing.T, b *broker) { require.NoError(t, b.admin.DeleteStream(t.Context(), "orders")) },
		"Restarted": func(t *testing.T, b *broker) {
			b.servers[0].kill()
			b.servers[0].dir = t.TempDir()
			b.servers[0].start(t)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			b := newBroker(t, natsjs.ConsumerConfig{AckWait: time.Hour})
			b.publish(t, event(1), event(2))
			config := sourceConfig(b.url)
			config.Prefetch = 1
			full := jetstream.NewSource(config, reconnectSoon())
			sink, stop := consume(t, full)
			sink.Next(t).Settled() // the source has now verified the consumer once
			old := sink.Next(t)

			lose(t, b)
			b.createStream(t)
			b.setConsumer(t, natsjs.ConsumerConfig{AckWait: time.Hour})
			b.publish(t, event(3), event(4))
			other, _ := consume(t, b.source())
			other.Next(t)
			other.Next(t)
			other.RequireQuiet(t) // this also outlasts the time for which the source trusts a lookup
			awaitBacklog(t, full, 2)
			old.Settled()
			stop()

			require.Equal(t, 2, b.unacknowledged(t))
		})
	}
}

// Each message has its own acknowledgement here, but one lookup of the consumer serves all within 100 ms.
func TestSource_AcknowledgementsShareLookups(t *testing.T) {
	t.Parallel()

	const n = 100
	b := newBroker(t, natsjs.ConsumerConfig{MaxAckPending: 1})
	for range n {
		b.send(t, nil, "{}")
	}
	lookups, err := b.admin.Conn().SubscribeSync("$JS.API.CONSUMER.INFO.>")
	require.NoError(t, err)
	require.NoError(t, b.admin.Conn().Flush())
	began, sink := time.Now(), transporttest.NewSink(transporttest.SinkConfig{Settle: true})

	consumeInto(t, b.source(), sink, sink)

	await(t, "all messages", func() bool { return len(sink.Arrived()) == n })
	count, _, err := lookups.Pending()
	require.NoError(t, err)
	require.Positive(t, count)
	require.LessOrEqual(t, count, 5+int(time.Since(began)/(90*time.Millisecond)))
}

// One pull asked for more bytes than the server buffers for a client. The server then closed the connection,
// again and again, and counted each lost message as delivered.
func TestSource_LargeMessages(t *testing.T) {
	t.Parallel()

	const n = 30
	b := newBroker(t, natsjs.ConsumerConfig{AckWait: time.Hour}, "max_pending: 3MB")
	for range n {
		b.send(t, nil, strings.Repeat("x", 900_000))
	}
	var disconnects atomic.Int64
	sink, _ := consume(t, b.source(nats.SetCustomDialer(slowLink{}), nats.DisconnectErrHandler(func(*nats.Conn, error) { disconnects.Add(1) })))

	await(t, "all messages", func() bool { return len(sink.Arrived()) == n || disconnects.Load() > 0 })

	require.Zero(t, disconnects.Load())
}

// slowLink dials connections that wait before each read.
type slowLink struct{ net.Conn }

func (slowLink) Dial(network, address string) (net.Conn, error) {
	conn, err := net.Dial(network, address)
	return slowLink{conn}, err
}

func (l slowLink) Read(p []byte) (int, error) {
	time.Sleep(2 * time.Millisecond)
	return l.Conn.Read(p)
}

// Messages below, at and above MaxRequestMaxBytes all arrive, and no pull fails.
// In a cluster, the status that ends a full pull arrives before its messages.
func TestSource_MaxRequestMaxBytes(t *testing.T) {
	t.Parallel()

	const limit, n = 200, 200
	consumer := natsjs.ConsumerConfig{AckWait: time.Hour, MaxRequestMaxBytes: limit}
	for name, start := range map[string]func(*testing.T) *broker{
		"Server":  func(t *testing.T) *broker { return newBroker(t, consumer) },
		"Cluster": func(t *testing.T) *broker { return newCluster(t, consumer) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			b := start(t)
			for size := range n { // the server also counts the subject and the reply subject
				b.send(t, nil, strings.Repeat("x", size))
			}
			config, log := sourceConfig(b.url), &testkit.Log{}
			config.Prefetch, config.Logger = 2*n, log.Logger(slog.LevelWarn)

			sink, _ := consume(t, jetstream.NewSource(config))

			await(t, "all messages", func() bool { return len(sink.Arrived()) == n || log.Has("failed") })
			require.Empty(t, log.String())
		})
	}
}

// users returns the settings for the user app, which may publish to these subjects. Other clients may do anything.
func users(subjects ...string) string {
	return fmt.Sprintf(`no_auth_user: admin
		authorization { users: [{user: admin, password: admin}, {user: app, password: secret, permissions: {publish: ["%s"], subscribe: "_INBOX.>"}}] }`,
		strings.Join(subjects, `", "`))
}

func TestSource_Permissions(t *testing.T) {
	t.Parallel()

	const info, next, ack = "$JS.API.CONSUMER.INFO.orders.shipping", "$JS.API.CONSUMER.MSG.NEXT.orders.shipping", "$JS.ACK.>"
	setup := func(t *testing.T, subjects ...string) (*broker, *jetstream.Source) {
		t.Parallel()
		b := newBroker(t, natsjs.ConsumerConfig{AckWait: ackWait}, users(subjects...))
		b.publish(t, event(1))
		return b, b.source(nats.UserInfo("app", "secret"))
	}
	t.Run("Documented", func(t *testing.T) {
		_, source := setup(t, info, next, ack)
		consumeInto(t, source, transporttest.NewSink(transporttest.SinkConfig{Settle: true}), transporttest.NewSink(transporttest.SinkConfig{}))
		awaitBacklog(t, source, 0)
	})
	t.Run("NoInfo", func(t *testing.T) {
		_, source := setup(t, next, ack)
		require.ErrorContains(t, refusal(t, source), info)
	})
	t.Run("NoPull", func(t *testing.T) {
		_, source := setup(t, info, ack)
		require.ErrorContains(t, refusal(t, source), next)
	})
	t.Run("NoAcknowledgement", func(t *testing.T) {
		_, source := setup(t, info, next)
		sink, _ := consume(t, source)
		sink.Next(t).Settled()
		awaitOutage(t, source, "$JS.ACK.orders.shipping")
	})
	t.Run("WrongPassword", func(t *testing.T) {
		b, _ := setup(t, info, next, ack)
		err := refusal(t, jetstream.NewSource(sourceConfig(strings.Replace(b.url, "//", "//app:guessed@", 1))))
		require.ErrorIs(t, err, nats.ErrAuthorization)
		require.NotContains(t, err.Error(), "guessed")
	})
}

// The server ignores the acknowledgement of a message that it has not delivered, as after it has lost its last writes.
// The source must not hold that message for ever.
func TestSource_IgnoredAcknowledgement(t *testing.T) {
	t.Parallel()

	b := newBroker(t, natsjs.ConsumerConfig{AckWait: ackWait})
	s, backup := b.servers[0], t.TempDir()
	s.kill()
	require.NoError(t, os.CopyFS(backup, os.DirFS(s.dir)))
	s.start(t)
	b.publish(t, event(1))
	config, log := sourceConfig(b.url), &testkit.Log{}
	config.Logger = log.Logger(slog.LevelWarn)
	source := jetstream.NewSource(config, reconnectSoon())
	sink, _ := consume(t, source)
	held := sink.Next(t)

	s.kill()
	s.dir = backup
	s.start(t)
	held.Settled()

	await(t, "the warning", func() bool { return log.Has("acknowledgement was not confirmed") })
	awaitBacklog(t, source, 0)
}
