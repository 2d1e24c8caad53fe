package rabbitmq_test

import (
	"context"
	"crypto/tls"
	"errors"
	"log/slog"
	"net"
	"net/url"
	"strings"
	"sync"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/brokers/relayhint"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/faultproxy"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/outbox"
	"github.com/semel-go/semel/transports/rabbitmq"
	"github.com/semel-go/semel/transports/transporttest"
)

// proxiedNodes returns n proxies that stand for nodes of the test broker, and the URL of each.
func (b *testBundle) proxiedNodes(t *testing.T, n int) (nodes []*faultproxy.Proxy, urls []string) {
	t.Helper()
	for range n {
		u, err := url.Parse(b.url)
		require.NoError(t, err)
		node := faultproxy.New(t, u.Host)
		u.Host = node.Addr()
		nodes, urls = append(nodes, node), append(urls, u.String())
	}
	return nodes, urls
}

// The first node of a list is down and the second is frozen, so it accepts connections and never answers.
// Source and publisher reach the third, and the log names each node but no password.
func TestNodes_FailedAtStart(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	nodes, urls := b.proxiedNodes(t, 3)
	nodes[0].Refuse(true)
	nodes[1].BlackHole(true)
	var log testkit.Log
	list := strings.Join([]string{withUser(urls[0], "ann", "s3cret"), withUser(urls[1], "ann", "s3cret"), urls[2]}, ",")
	p := b.newPublisher(t, rabbitmq.PublisherConfig{URL: list, ConnectTimeout: time.Second})
	config := rabbitmq.SourceConfig{URL: list, Queue: b.queue, ConnectTimeout: time.Second, Logger: log.Logger(slog.LevelInfo)}

	r := run(t, config, transporttest.SinkConfig{})
	publishUntilConfirmed(t, p, "a")

	r.next(t, "a").Settled()
	require.True(t, log.Has("rabbitmq is unavailable", nodes[0].Addr()), log.String())
	require.True(t, log.Has("rabbitmq is unavailable", nodes[1].Addr(), "no response within 1s"), log.String())
	require.True(t, log.Has("rabbitmq is available again", nodes[2].Addr()), log.String())
	require.NotContains(t, log.String(), "s3cret")
}

// The node of a source and a publisher freezes, and later their next node dies.
// Both move on each time, and return to the first node after the last.
func TestNodes_FailedLater(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	nodes, urls := b.proxiedNodes(t, 2)
	list := strings.Replace(urls[0], nodes[0].Addr(), nodes[0].Addr()+","+nodes[1].Addr(), 1)
	client := amqp.Config{Heartbeat: time.Second}
	p := b.newPublisher(t, rabbitmq.PublisherConfig{URL: list, AMQP: client})
	r := run(t, rabbitmq.SourceConfig{URL: list, Queue: b.queue, AMQP: client, Logger: quietLogger()}, transporttest.SinkConfig{})
	pass := func(id string) {
		publishUntilConfirmed(t, p, id)
		for arrived := false; !arrived; { // a failure can repeat earlier messages
			d := r.sink.Next(t)
			arrived = d.Message.ID == id
			d.Settled()
		}
	}
	nodes[1].Refuse(true)
	pass("a")

	nodes[0].Pause()
	nodes[1].Refuse(false)
	pass("b")

	nodes[0].Resume()
	nodes[1].Refuse(true)
	nodes[1].Cut()
	pass("c")
}

// publishUntilConfirmed retries a publish, as a relay does.
func publishUntilConfirmed(t *testing.T, p *rabbitmq.Publisher, id string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), testkit.Timeout)
	defer cancel()
	for {
		err := publishOne(ctx, p, &handler.Message{ID: id})
		if err == nil {
			return
		}
		require.True(t, handler.IsUnavailable(err) && ctx.Err() == nil, err)
	}
}

// One node refuses the source at its start, as a node does that has lost its users or queues.
// The source uses another node, and Run ends only if all nodes refuse.
func TestNodes_Refusal(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	t.Run("PasswordOnOne", func(t *testing.T) {
		t.Parallel()

		b := setup(t)
		config := b.sourceConfig()
		config.URL = withUser(b.url, "guest", "wrong") + "," + b.url

		run(t, config, transporttest.SinkConfig{}).await(t, rabbitmq.Consuming)
	})

	t.Run("QueueOnOne", func(t *testing.T) {
		t.Parallel()

		b := setup(t)
		nodes, urls := b.proxiedNodes(t, 2)
		config := b.sourceConfig()
		config.URL = strings.Join(urls, ",")
		var node string
		config.Dial = func(ctx context.Context, network, addr string) (net.Conn, error) {
			node = addr
			return new(net.Dialer).DialContext(ctx, network, addr)
		}
		config.Declare = func(ch *amqp.Channel) (err error) {
			if node == nodes[0].Addr() {
				_, err = ch.QueueDeclarePassive("semel-no-such-queue", true, false, false, false, nil)
			}
			return err
		}

		run(t, config, transporttest.SinkConfig{}).await(t, rabbitmq.Consuming)

		testkit.Await(t, "no connection to the first node", func() bool { return nodes[0].Links() == 0 })
	})

	t.Run("VirtualHostOnAll", func(t *testing.T) {
		t.Parallel()

		b := setup(t)
		nodes, urls := b.proxiedNodes(t, 2)
		nodes[0].Refuse(true)
		var log testkit.Log
		config := b.sourceConfig()
		config.URL, config.AMQP.Vhost, config.Logger = strings.Join(urls, ","), "no-such-vhost", log.Logger(slog.LevelInfo)

		r := run(t, config, transporttest.SinkConfig{})
		testkit.Await(t, "two rounds", func() bool { return r.source.Stats().Failures > 4 || len(r.result) > 0 })
		require.Empty(t, r.result, "the node that is down might accept")
		testkit.Await(t, "the refusal in the log", func() bool { return log.Has("level=ERROR", nodes[1].Addr(), "NOT_ALLOWED") })
		nodes[0].Refuse(false)

		require.ErrorContains(t, r.ended(t), "no-such-vhost")
	})
}

// A list of amqps nodes has one TLS configuration without a server name.
// Dial receives the address of each node in turn, and the handshake names that node.
func TestNodes_DialAndServerName(t *testing.T) {
	t.Parallel()

	var servers sync.WaitGroup
	defer servers.Wait()
	hellos := make(chan string)
	ctx, cancel := context.WithCancel(t.Context())
	config := rabbitmq.SourceConfig{URL: "amqps://a.invalid:1,b.invalid/", Queue: "q", Logger: quietLogger()}
	config.AMQP.TLSClientConfig = &tls.Config{MinVersion: tls.VersionTLS12}
	config.Dial = func(_ context.Context, _, addr string) (net.Conn, error) {
		client, server := net.Pipe()
		report := func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
			select {
			case hellos <- addr + " as " + hello.ServerName:
			case <-ctx.Done():
			}
			return nil, errors.New("no certificate")
		}
		servers.Go(func() {
			_ = tls.Server(server, &tls.Config{MinVersion: tls.VersionTLS12, GetConfigForClient: report}).HandshakeContext(ctx)
			_ = server.Close()
		})
		return client, nil
	}

	r := run(t, config, transporttest.SinkConfig{})
	defer r.stop(t)
	defer cancel()

	for _, want := range []string{"a.invalid:1 as a.invalid", "b.invalid:5671 as b.invalid", "a.invalid:1 as a.invalid"} {
		select {
		case got := <-hellos:
			require.Equal(t, want, got)
		case err := <-r.result:
			require.Fail(t, "Run ended", err)
		}
	}
}

// The guide's route has the destination that "semel relay -exchange-by-type" has. That of another function is unknown.
func TestPublisher_DestinationOfARoute(t *testing.T) {
	t.Parallel()

	of := func(route func(*handler.Message) string) relayhint.Identity {
		return relayhint.DestinationOf(rabbitmq.NewPublisher(rabbitmq.PublisherConfig{URL: "amqp://b", ExchangeOf: route})).Identity()
	}

	require.EqualValues(t, "rabbitmq *", of(outbox.AggregateType))
	require.EqualValues(t, "rabbitmq", of(func(msg *handler.Message) string { return "shop." + outbox.AggregateType(msg) }))
}

// An operator adds nodes to the URL of one relay, while another relay still has a single node.
// Both name the same destination, and the address of a single node stays as it was released.
func TestNodes_Destination(t *testing.T) {
	t.Parallel()

	of := func(url string) *relayhint.KnownDestination {
		return relayhint.DestinationOf(rabbitmq.NewPublisher(rabbitmq.PublisherConfig{URL: url}))
	}
	single, list := of("amqp://u:p@b/shop"), of("amqp://u:p@a,b/shop")

	require.JSONEq(t, `{"system":"rabbitmq","addresses":["b:5672 vhost \"shop\""],"target":"amq.default"}`, single.Record())
	require.False(t, list.Name.Differs(single.Name))
	require.True(t, list.Name.Differs(of("amqp://u:p@a,b/bank").Name))
}
