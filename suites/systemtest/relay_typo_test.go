package systemtest_test

import (
	"context"
	"log/slog"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	amqp "github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/internal/operator/outboxstore"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/outbox"
	"github.com/semel-go/semel/transports/rabbitmq"
)

// A service's first relay names an exchange with a typo. The corrected service starts beside it without an operator,
// gets every event, and can restart. The mistyped service stops only its relay.
func TestRelay_MistypedExchange(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	const events = 50
	b := setup(t, onRabbitMQ, destination{})
	q := b.broker.(*queue)
	require.NoError(t, q.Channel.ExchangeDeclare(q.Name, amqp.ExchangeFanout, false, true, false, false, nil)) // deleted with its queue
	require.NoError(t, q.Channel.QueueBind(q.Name, "", q.Name, false, nil))
	var log testkit.Log
	start := func(exchange string) (_ *semel.Service, stop func()) {
		logger := log.Logger(slog.LevelInfo)
		service, err := semel.New(b.NewPool(t, 8), semel.Config{Logger: logger, Relays: []semel.Relay{{
			Publisher: rabbitmq.NewPublisher(rabbitmq.PublisherConfig{URL: q.URL, Exchange: exchange, Logger: logger}),
			Config:    outbox.RelayConfig{Schema: b.Schema, RetryDelay: 50 * time.Millisecond, RetryMaxDelay: 200 * time.Millisecond},
		}}})
		require.NoError(t, err)
		ctx, cancel := context.WithCancel(t.Context())
		ended := make(chan error, 1)
		go func() { ended <- service.Run(ctx) }()
		stop = sync.OnceFunc(func() {
			cancel()
			require.NoError(t, <-ended)
		})
		t.Cleanup(stop)
		testkit.Await(t, "the service is ready or ends", func() bool { return len(ended) > 0 || service.Ready(ctx) == nil })
		require.Empty(t, ended, "the service did not start: %s", &log)
		return service, stop
	}
	for id := range events {
		require.NoError(t, pgx.BeginFunc(t.Context(), b.Pool, func(tx pgx.Tx) error {
			event := outbox.Event{AggregateType: "order", AggregateID: strconv.Itoa(id), Type: "Paid", Payload: []byte(`{}`)}
			return outbox.NewWriter(b.Schema).Write(t.Context(), tx, event)
		}))
	}
	mistyped, _ := start(q.Name + ".typo")
	testkit.Await(t, "a failed attempt", func() bool { return log.Has("NOT_FOUND") })

	_, stop := start(q.Name)

	testkit.AwaitCount(t, "published events", events, func() int { return b.events(t)[outboxstore.StatePublished] })
	require.Equal(t, events, q.left(t))
	testkit.Await(t, "the mistyped relay stops", func() bool { return log.Has("ERROR", "the outbox has another destination") })
	require.NoError(t, mistyped.Ready(t.Context()))
	stop()
	start(q.Name)
}
