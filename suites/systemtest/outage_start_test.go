package systemtest_test

import (
	"context"
	"log/slog"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/operator/health"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/brokertest"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/kafka"
	"github.com/semel-go/semel/transports/rabbitmq"
)

func dialIf(isUp *atomic.Bool) func(ctx context.Context, network, host string) (net.Conn, error) {
	return func(ctx context.Context, network, host string) (net.Conn, error) {
		if !isUp.Load() {
			return nil, net.ErrClosed
		}
		return new(net.Dialer).DialContext(ctx, network, host)
	}
}

// readyService runs a service until the test ends, and waits until it is ready. The channel receives the
// result of its Run.
func readyService(t *testing.T, db *inboxkit.Bundle, source handler.Source, log *testkit.Log) (*semel.Service, <-chan error) {
	t.Helper()
	service, err := semel.New(db.Pool, semel.Config{Logger: log.Logger(slog.LevelWarn), Consumers: []semel.Consumer{
		{Name: "shipping", Source: source, Handler: inboxkit.Effect, Config: inbox.Config{Schema: db.Schema}},
	}})
	require.NoError(t, err)
	ended := make(chan error, 1)
	go func() { ended <- service.Run(t.Context()) }()
	t.Cleanup(func() { require.NoError(t, <-ended) })
	testkit.Await(t, "readiness", func() bool { return service.Ready(t.Context()) == nil })
	return service, ended
}

// Kafka is unreachable at a first start on an old topic, and the service becomes ready without it. The later
// refusal stops only that source, and requires action.
func TestOutageAtStart_LateRefusal(t *testing.T) {
	t.Parallel()

	g, db, log := setupGroup(t), inboxkit.Setup(t), &testkit.Log{}
	old := g.send(t, time.Now().Add(-2*time.Hour))
	var isUp atomic.Bool
	service, ended := readyService(t, db, g.source(kgo.RequestRetries(0), kgo.Dialer(dialIf(&isUp))), log)

	isUp.Store(true)

	needsAction := func(c health.Concern) bool {
		return c.Severity == health.NeedsPerson && strings.Contains(c.Error, "kgo.ConsumeStartOffset")
	}
	testkit.Await(t, "the issue", func() bool {
		require.Empty(t, ended, "the service has ended")
		require.Zero(t, db.Effects(t, old))
		require.NoError(t, service.Inbox("shipping").FlushActivity(t.Context()))
		return slices.ContainsFunc(health.Judge(health.NewStore(db.Schema).Read(t.Context(), db.Pool)), needsAction)
	})
	require.True(t, log.Has("ERROR", "the service continues without it", "kgo.ConsumeStartOffset"))
	require.NoError(t, service.Ready(t.Context()))
}

// RabbitMQ is unreachable at the start, and the service becomes ready at once. When the broker returns, the
// source refuses its temporary queue. The service keeps running, however short the outage was.
func TestOutageAtStart_TemporaryQueue(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	q, db, log := brokertest.NewQueue(t, brokertest.QueueConfig{}), inboxkit.Setup(t), &testkit.Log{}
	name := q.Name + ".exclusive"
	var isUp atomic.Bool
	source := rabbitmq.NewSource(rabbitmq.SourceConfig{
		URL: q.URL, Queue: name, Logger: slog.New(slog.DiscardHandler), Dial: dialIf(&isUp),
		Declare: func(ch *amqp.Channel) error {
			_, err := ch.QueueDeclare(name, false, false, true, false, nil)
			return err
		},
	})
	service, ended := readyService(t, db, source, log)

	isUp.Store(true)

	testkit.Await(t, "the refusal", func() bool {
		require.Empty(t, ended, "the service has ended")
		return log.Has("ERROR", "the service continues without it", "it is exclusive")
	})
	require.NoError(t, service.Ready(t.Context()))
}

// The database does not answer the source's check of an old topic. The source repeats that check.
func TestOutageAtStart_Database(t *testing.T) {
	t.Parallel()

	g, db, log := setupGroup(t), inboxkit.Setup(t), &testkit.Log{}
	old := g.send(t, time.Now().Add(-2*time.Hour))
	lock, err := db.Pool.Begin(t.Context())
	require.NoError(t, err)
	defer lock.Rollback(t.Context()) //nolint:errcheck // it has usually ended
	_, err = lock.Exec(t.Context(), `LOCK TABLE partition_offsets`)
	require.NoError(t, err)
	in := db.InboxOn(t, db.PoolWith(t, map[string]string{"lock_timeout": "100ms"}), "shipping", inboxkit.Effect, inbox.Config{Ordering: inbox.Strict})
	ended := make(chan error, 1)
	go func() { ended <- in.Run(t.Context(), g.Source(kafka.SourceConfig{Logger: log.Logger(slog.LevelWarn)})) }()
	testkit.Await(t, "the failed check", func() bool { return log.Has("startup checks", "read the stored offsets") })

	require.NoError(t, lock.Rollback(t.Context()))

	testkit.Await(t, "the refusal", func() bool { return len(ended) > 0 || db.Effects(t, old) > 0 })
	require.Zero(t, db.Effects(t, old))
	require.ErrorContains(t, <-ended, "kgo.ConsumeStartOffset")
}
