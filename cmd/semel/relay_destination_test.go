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
	"github.com/semel-go/semel/internal/operator/outboxstore"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/outbox"
)

const otherDestination = "another relay is publishing this outbox to a different destination"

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

// Two relays of one outbox have addresses of different clusters. Both start, because the addresses might lead to
// one cluster, but the relays and the doctor warn.
func TestRelay_TwoDestinations(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	db := pgtest.New(t)
	brokers := []string{fakeKafka(t, "order")[0], fakeKafka(t, "order")[0]}
	first := startRelay(t, db, nil, "-name", "first", "-kafka", brokers[0], "-topic-prefix", "shop.")
	second := startRelay(t, db, nil, "-name", "second", "-kafka", brokers[1], "-topic-prefix", "shop.")

	first.awaitLog(t, otherDestination)
	second.awaitLog(t, otherDestination)
	report := semel(t, db.URL, "doctor", "-schema", db.Schema, "-json").stdout

	for _, text := range []string{first.stderr.String(), second.stderr.String(), report} {
		require.Contains(t, text, "kafka "+brokers[0]+" shop.*")
		require.Contains(t, text, "kafka "+brokers[1]+" shop.*")
	}
	require.Contains(t, report, "each destination gets only a part of the events")
	second.stop(t, syscall.SIGTERM)
	require.NotContains(t, semel(t, db.URL, "doctor", "-schema", db.Schema, "-json").stdout, "only a part of the events")
}

// An outbox has two events of dead letters. They are quarantined if its ordinary event goes to the same place,
// where consumers would take them for new events. So they are if their place ignores the route.
// The ordinary event is always published.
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
		name        string
		flags       func(t *testing.T, name string) []string
		route       string // the suffix of DeadLetterRoute
		ordinary    string // the suffix of the ordinary event's type; empty: the outbox has only letters
		quarantined int64
	}{
		{name: "OneTopic", flags: toKafka("-topic", "all"), route: ".dead", ordinary: ".sent", quarantined: 2},
		{name: "OneTopicOnlyForLetters", flags: toKafka("-topic", "all"), route: ".dead", quarantined: 2},
		{name: "TopicByType", flags: toKafka(), route: ".dead", ordinary: ".paid"},
		{name: "RouteIsAnAggregateType", flags: toKafka(), ordinary: ".paid", quarantined: 2},
		{name: "OneExchange", flags: toRabbitMQ("-exchange", "NAME"), route: ".dead", ordinary: ".paid", quarantined: 2},
		{name: "OtherRoutingKey", flags: toRabbitMQ("-exchange", "NAME"), route: ".dead", ordinary: ".sent", quarantined: 2},
		{name: "RoutingKeyByID", flags: toRabbitMQ("-exchange", "NAME", "-routing-key", "aggregate-id"), route: ".dead", ordinary: ".sent", quarantined: 2},
		{name: "RoutingKeyByType", flags: toRabbitMQ("-exchange", "NAME", "-routing-key", "aggregate-type"), route: ".dead", ordinary: ".paid"},
		{name: "DefaultExchange", flags: toRabbitMQ(), route: ".dead", ordinary: ".paid", quarantined: 2},
		{name: "ExchangeByType", flags: toRabbitMQ("-exchange-by-type"), route: ".dead", ordinary: ".paid"},
		{name: "HTTP", route: ".dead", ordinary: ".sent", quarantined: 2, flags: func(t *testing.T, _ string) []string {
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
			events[1].AggregateID = "3"
			if tt.ordinary != "" {
				events = append(events, outbox.Event{AggregateType: name, AggregateID: "2", Type: name + tt.ordinary, Payload: []byte(`{}`)})
			}
			require.NoError(t, pgx.BeginFunc(t.Context(), db.Pool, func(tx pgx.Tx) error {
				return outbox.NewWriter(db.Schema).Write(t.Context(), tx, events...)
			}))

			relay := startRelay(t, db, []string{"WEBHOOK_SECRET=" + signingSecret}, tt.flags(t, name)...)
			var total outboxstore.KindStatus
			testkit.Await(t, "no pending event", func() bool {
				status, err := outboxstore.New(db.Schema).Status(t.Context(), db.Pool)
				require.NoError(t, err)
				total = status.Total()
				return total.Pending+total.Waiting == 0
			})
			relay.stop(t, syscall.SIGTERM)

			require.Equal(t, tt.quarantined, total.Quarantined)
			require.Equal(t, int(tt.quarantined), strings.Count(mustRun(t, db, "outbox", "list", "-quarantined", "-json"), "unset DeadLetterRoute"))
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
