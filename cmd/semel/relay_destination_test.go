package main_test

import (
	"crypto/rand"
	"strings"
	"syscall"
	"testing"

	"github.com/jackc/pgx/v5"
	amqp "github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/outbox"
)

const (
	otherDestination   = "another relay publishes this outbox to another destination"
	lettersAmongEvents = "relay publishes dead letters to the destination of ordinary events"
)

// fakeKafka starts a cluster with these topics, and returns its addresses.
func fakeKafka(t *testing.T, topics ...string) []string {
	t.Helper()
	cluster, err := kfake.NewCluster(kfake.NumBrokers(2), kfake.SeedTopics(1, topics...))
	require.NoError(t, err)
	t.Cleanup(cluster.Close)
	return cluster.ListenAddrs()
}

func (p *relayProcess) awaitLog(t *testing.T, text string) {
	t.Helper()
	testkit.Await(t, "the relay logs: "+text, func() bool { return strings.Contains(p.stderr.String(), text) })
}

// One relay published to Kafka and another to HTTP, from the same outbox.
// Each destination got half of the events, and nothing said so.
func TestRelay_TwoDestinations(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	db := pgtest.New(t)
	broker := fakeKafka(t, "order")[0]
	endpoint := newReceiver(t, signingSecret, nil)
	toKafka := startRelay(t, db, nil, "-name", "first", "-kafka", broker, "-topic-prefix", "shop.")
	toHTTP := startRelay(t, db, []string{"WEBHOOK_SECRET=" + signingSecret}, "-name", "second", "-http", endpoint.URL+"/s3cret?token=s3cret")

	toKafka.awaitLog(t, otherDestination)
	toHTTP.awaitLog(t, otherDestination)
	report := semel(t, db.URL, "doctor", "-schema", db.Schema, "-json").stdout

	for _, text := range []string{toKafka.stderr.String(), toHTTP.stderr.String(), report} {
		require.Contains(t, text, "kafka "+broker+" shop.*")
		require.Contains(t, text, "http "+endpoint.Listener.Addr().String())
		require.NotContains(t, text, "s3cret")
	}
	require.Contains(t, report, "each destination gets only a part of the events")
	toHTTP.stop(t, syscall.SIGTERM)
	require.NotContains(t, semel(t, db.URL, "doctor", "-schema", db.Schema, "-json").stdout, "only a part of the events")
}

// A relay sent the events of dead letters to the topic or exchange of all events.
// Consumers took them for new messages, and nothing said so.
func TestRelay_DeadLettersAmongEvents(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	toKafka := func(args ...string) func(*testing.T, string) []string {
		return func(t *testing.T, name string) []string {
			t.Helper()
			return append([]string{"-kafka", fakeKafka(t, "all", name, name+".dead")[0]}, args...)
		}
	}
	toRabbitMQ := func(args ...string) func(*testing.T, string) []string {
		return func(t *testing.T, name string) []string {
			t.Helper()
			url := services.RabbitMQ(t)
			declareRoutes(t, url, name)
			return append([]string{"-amqp", url}, strings.Fields(strings.ReplaceAll(strings.Join(args, " "), "NAME", name))...)
		}
	}
	tests := []struct {
		name     string
		flags    func(t *testing.T, name string) []string
		route    string // the suffix of DeadLetterRoute
		ordinary bool   // whether the outbox also has an ordinary event
		warns    bool
	}{
		{name: "OneTopic", flags: toKafka("-topic", "all"), route: ".dead", warns: true},
		{name: "TopicByType", flags: toKafka(), route: ".dead", ordinary: true},
		{name: "RouteIsAnAggregateType", flags: toKafka(), ordinary: true, warns: true},
		{name: "OneExchange", flags: toRabbitMQ("-exchange", "NAME"), route: ".dead", warns: true},
		{name: "DefaultExchange", flags: toRabbitMQ(), route: ".dead", warns: true},
		{name: "ExchangeByType", flags: toRabbitMQ("-exchange-by-type"), route: ".dead", ordinary: true},
		{name: "HTTP", route: ".dead", warns: true, flags: func(t *testing.T, _ string) []string {
			t.Helper()
			return []string{"-http", newReceiver(t, signingSecret, nil).URL}
		}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			db := pgtest.New(t)
			name := "semel-test-" + rand.Text()
			reason := handler.Headers{{Name: dlq.HeaderReason, Value: []byte(dlq.Permanent)}}
			letter := outbox.Event{AggregateType: name + tt.route, AggregateID: "1", Type: name + ".paid", Payload: []byte(`{}`), Headers: reason}
			events := []outbox.Event{letter, letter}
			if tt.ordinary {
				events = append(events, outbox.Event{AggregateType: name, AggregateID: "2", Type: name + ".paid"})
			}
			require.NoError(t, pgx.BeginFunc(t.Context(), db.Pool, func(tx pgx.Tx) error {
				return outbox.NewWriter(db.Schema).Write(t.Context(), tx, events...)
			}))

			relay := startRelay(t, db, []string{"WEBHOOK_SECRET=" + signingSecret}, tt.flags(t, name)...)
			testkit.Await(t, "all published", func() bool {
				status, err := outbox.NewStore(db.Schema).Status(t.Context(), db.Pool)
				require.NoError(t, err)
				return len(status.Kinds) == 0
			})
			relay.stop(t, syscall.SIGTERM)

			warnings := strings.Count(relay.stderr.String(), lettersAmongEvents)
			require.Equal(t, tt.warns, warnings > 0, relay.stderr)
			require.LessOrEqual(t, warnings, 1)
		})
	}
}

// declareRoutes declares the exchanges name and name.dead. Both lead to the queue name.paid.
func declareRoutes(t *testing.T, url, name string) {
	t.Helper()
	conn, err := amqp.Dial(url)
	require.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close() }) // The broker then deletes the queue and the exchanges.
	ch, err := conn.Channel()
	require.NoError(t, err)
	_, err = ch.QueueDeclare(name+".paid", false, true, true, false, nil)
	require.NoError(t, err)
	for _, exchange := range []string{name, name + ".dead"} {
		require.NoError(t, ch.ExchangeDeclare(exchange, amqp.ExchangeFanout, false, true, false, false, nil))
		require.NoError(t, ch.QueueBind(name+".paid", "", exchange, false, nil))
	}
}
