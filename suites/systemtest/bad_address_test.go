package systemtest_test

import (
	"context"
	"log/slog"
	"net"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/outbox"
	"github.com/semel-go/semel/transports/kafka"
	"github.com/semel-go/semel/transports/rabbitmq"
)

// noNetwork is a dialer that connects to no address.
func noNetwork(context.Context, string, string) (net.Conn, error) { return nil, net.ErrClosed }

func handleNothing(context.Context, pgx.Tx, *handler.Message) error { return nil }

// awaitStart runs a service until the test ends. It returns nil once the service is ready, or the error of Run.
func awaitStart(t *testing.T, service *semel.Service) (refusal error) {
	t.Helper()
	ctx, cancel := context.WithCancel(context.WithoutCancel(t.Context()))
	ended := make(chan error, 1)
	go func() { ended <- service.Run(ctx) }()
	isReady := false
	t.Cleanup(func() {
		cancel()
		if isReady {
			require.NoError(t, <-ended)
		}
	})
	testkit.Await(t, "the service is ready or ends", func() bool {
		isReady = service.Ready(ctx) == nil
		return isReady || len(ended) > 0
	})
	if isReady {
		return nil
	}
	return <-ended
}

// A broker's address has a password that is not escaped, or a space from a list. The service refuses to start,
// and shows the password nowhere.
func TestBadAddress_Broker(t *testing.T) {
	t.Parallel()

	const amqpURL = "amqp://shop:/s3cret+x=@127.0.0.1:5672/"
	kafkaOptions := func(seeds ...string) []kgo.Opt { return []kgo.Opt{kgo.SeedBrokers(seeds...), kgo.Dialer(noNetwork)} }
	kafkaSource := func(seeds ...string) func(*slog.Logger) handler.Source {
		return func(log *slog.Logger) handler.Source {
			return kafka.NewSource(kafka.SourceConfig{Group: "shop", Topics: []string{"orders"}, Logger: log}, kafkaOptions(seeds...)...)
		}
	}
	tests := []struct {
		name, want string
		source     func(*slog.Logger) handler.Source
		publisher  func(*testing.T, *slog.Logger) handler.Publisher
	}{
		{name: "RabbitMQSource", want: "percent-encode", source: func(log *slog.Logger) handler.Source {
			return rabbitmq.NewSource(rabbitmq.SourceConfig{URL: amqpURL, Queue: "orders", Dial: noNetwork, Logger: log})
		}},
		{name: "RabbitMQPublisher", want: "percent-encode", publisher: func(_ *testing.T, log *slog.Logger) handler.Publisher {
			return rabbitmq.NewPublisher(rabbitmq.PublisherConfig{URL: amqpURL, Dial: noNetwork, Logger: log})
		}},
		{name: "KafkaSourceWithSpace", want: "seed 2 of kgo.SeedBrokers has white space", source: kafkaSource("127.0.0.1:9092", " 127.0.0.1:9093")},
		{name: "KafkaSourceWithLogin", want: "kgo.SASL", source: kafkaSource("shop:s3cret@127.0.0.1:9092")},
		{name: "KafkaPublisherWithSpace", want: "white space", publisher: func(t *testing.T, _ *slog.Logger) handler.Publisher {
			client, err := kgo.NewClient(kafkaOptions("127.0.0.1:9092", " 127.0.0.1:9093")...)
			require.NoError(t, err)
			t.Cleanup(client.Close)
			return kafka.NewPublisher(client).To("orders")
		}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			db, log := pgtest.New(t), &testkit.Log{}
			cfg := semel.Config{Logger: log.Logger(slog.LevelDebug)}
			if tt.source != nil {
				cfg.Consumers = []semel.Consumer{{Name: "orders", Source: tt.source(cfg.Logger), Handler: handleNothing, Config: inbox.Config{Schema: db.Schema}}}
			} else {
				cfg.Relays = []semel.Relay{{Publisher: tt.publisher(t, cfg.Logger), Config: outbox.RelayConfig{Schema: db.Schema}}}
			}
			service, err := semel.New(db.NewPool(t, 8), cfg)
			require.NoError(t, err)

			err = awaitStart(t, service)

			require.ErrorContains(t, err, tt.want)
			require.NotContains(t, err.Error()+log.String(), "s3cret")
		})
	}
	t.Run("OpenPublisher", func(t *testing.T) {
		t.Parallel()

		_, err := kafka.OpenPublisher(kafkaOptions("127.0.0.1:9092", "\t127.0.0.1:9093")...)

		require.ErrorContains(t, err, "white space")
	})
}

// A password in a database's URL is not escaped, so pgx takes a part of it for the name of the host or the
// database. A consumer and a relay refuse that pool, because they would log that name during the outage.
func TestBadAddress_Database(t *testing.T) {
	t.Parallel()

	for name, url := range map[string]string{
		"Slash":  "postgres://shop:/s3cret@127.0.0.1:5432/shop",
		"AtSign": "postgres://shop:x@s3cret@127.0.0.1:5432/shop",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			pool, err := pgxpool.New(t.Context(), url) // it connects only at its first use
			require.NoError(t, err)
			defer pool.Close()

			_, ofInbox := inbox.New(pool, "orders", handleNothing, inbox.Config{})
			_, ofRelay := outbox.NewRelay(pool, rabbitmq.NewPublisher(rabbitmq.PublisherConfig{URL: "amqp://127.0.0.1"}), outbox.RelayConfig{})

			for _, err := range []error{ofInbox, ofRelay} {
				require.ErrorContains(t, err, "percent-encode")
				require.NotContains(t, err.Error(), "s3cret")
			}
		})
	}
}
