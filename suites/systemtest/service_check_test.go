package systemtest_test

import (
	"context"
	"log/slog"
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/kafka"
	"github.com/semel-go/semel/transports/rabbitmq"
)

// serviceOf runs a service with one consumer for each source. The channel receives the result of its Run.
func serviceOf(t *testing.T, sources ...handler.Source) (*semel.Service, <-chan error) {
	t.Helper()
	db := inboxkit.Setup(t)
	cfg := semel.Config{Logger: slog.New(slog.DiscardHandler)}
	for i, source := range sources {
		cfg.Consumers = append(cfg.Consumers, semel.Consumer{
			Name: []string{"shipping", "billing"}[i], Source: source, Handler: inboxkit.Effect,
			Config: inbox.Config{Schema: db.Schema, Ordering: inbox.BestEffort},
		})
	}
	service, err := semel.New(db.Pool, cfg)
	require.NoError(t, err)
	ended, done := make(chan error, 1), make(chan struct{})
	go func() {
		defer close(done)
		ended <- service.Run(t.Context())
	}()
	t.Cleanup(func() { <-done })
	return service, ended
}

// Settings with a login do not tell the cluster, so the service compares the topics' ids at its start.
func TestServiceCheck_SameTopicWithLogin(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	cluster := func(t *testing.T) (source func(group string) *kafka.Source) {
		t.Helper()
		c, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.EnableSASL(), kfake.Superuser("PLAIN", "shop", "secret"), kfake.SeedTopics(1, "orders"))
		require.NoError(t, err)
		t.Cleanup(c.Close)
		return func(group string) *kafka.Source {
			return kafka.NewSource(kafka.SourceConfig{Group: group, Topics: []string{"orders"}, Logger: slog.New(slog.DiscardHandler)},
				kgo.SeedBrokers(c.ListenAddrs()...), kgo.SASL(plain.Auth{User: "shop", Pass: "secret"}.AsMechanism()))
		}
	}
	t.Run("Refused", func(t *testing.T) {
		t.Parallel()

		source := cluster(t)
		_, ended := serviceOf(t, source("shop"), source("shop"))

		testkit.Await(t, "the refusal", func() bool { return len(ended) > 0 })
		require.ErrorContains(t, <-ended, `of this service reads topic "orders" in this group too`)
	})
	t.Run("LookAlikesStart", func(t *testing.T) {
		t.Parallel()

		one, two, three := cluster(t), cluster(t), cluster(t)
		for _, pair := range [][2]*kafka.Source{{one("shop"), two("shop")}, {three("shipping"), three("billing")}} {
			serviceOf(t, pair[0], pair[1])

			testkit.Await(t, "the partitions", func() bool { return pair[0].Stats().Partitions == 1 && pair[1].Stats().Partitions == 1 })
		}
	})
}

// standbySource embeds a source of Semel, but does not run it yet.
type standbySource struct{ *kafka.Source }

func (standbySource) Run(ctx context.Context, _ handler.Sink) error {
	<-ctx.Done()
	return nil
}

// A rolling deploy stops an old process once a new one is ready, so readiness waits for the sources' checks.
func TestServiceCheck_Readiness(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	// timeToReady is measured from the call. The longest wait for a source is 5 s.
	timeToReady := func(t *testing.T, service *semel.Service) time.Duration {
		t.Helper()
		began := time.Now()
		testkit.Await(t, "readiness", func() bool { return service.Ready(t.Context()) == nil })
		return time.Since(began)
	}
	t.Run("Refused", func(t *testing.T) {
		t.Parallel()
		services.Long(t) // the refusal must arrive within those 5 s

		g := setupGroup(t)
		g.send(t, time.Now().Add(-2*time.Hour))
		service, ended := serviceOf(t, g.source(kgo.Dialer(func(ctx context.Context, network, host string) (net.Conn, error) {
			time.Sleep(300 * time.Millisecond) // a distant broker
			return new(net.Dialer).DialContext(ctx, network, host)
		})))

		testkit.Await(t, "the refusal", func() bool {
			require.Error(t, service.Ready(t.Context()))
			return len(ended) > 0
		})
		require.ErrorContains(t, <-ended, "kgo.ConsumeStartOffset")
	})
	t.Run("Passed", func(t *testing.T) {
		t.Parallel()

		source := setupGroup(t).source()
		service, _ := serviceOf(t, source, standbySource{setupGroup(t).source()})

		testkit.Await(t, "the partition", func() bool { return source.Stats().Partitions == 1 })
		require.NoError(t, service.Ready(t.Context()))
	})
	t.Run("SilentBroker", func(t *testing.T) {
		t.Parallel()

		silent, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
		require.NoError(t, err)
		t.Cleanup(func() { require.NoError(t, silent.Close()) })
		service, _ := serviceOf(t, rabbitmq.NewSource(rabbitmq.SourceConfig{
			URL: "amqp://" + silent.Addr().String(), Queue: "orders", ConnectTimeout: time.Hour, Logger: slog.New(slog.DiscardHandler),
		}))

		require.Greater(t, timeToReady(t, service), 4*time.Second)
	})
	t.Run("BrokerIsDown", func(t *testing.T) {
		t.Parallel()

		source := rabbitmq.NewSource(rabbitmq.SourceConfig{
			URL: "amqp://127.0.0.1", Queue: "orders", Logger: slog.New(slog.DiscardHandler),
			Dial: func(context.Context, string, string) (net.Conn, error) { return nil, net.ErrClosed },
		})
		service, _ := serviceOf(t, source)

		require.Less(t, timeToReady(t, service), 5*time.Second)
	})
}
