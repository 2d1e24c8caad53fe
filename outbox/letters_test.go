package outbox_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/brokers/relayhint"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/outbox"
)

// deadLetter is the event that an inbox with the DeadLetterRoute "shipping.dead" writes.
func deadLetter(id string) outbox.Event {
	return outbox.Event{
		AggregateType: "shipping.dead", AggregateID: id, Type: "OrderPaid",
		Headers: handler.Headers{{Name: dlq.HeaderReason, Value: []byte(dlq.Permanent)}},
	}
}

// awaitSettled waits until each event is published or quarantined, and returns the aggregate types of the latter.
func (b *testBundle) awaitSettled(t *testing.T) (quarantined []string) {
	t.Helper()
	testkit.Await(t, "no pending event", func() bool {
		return query[bool](t, b, `SELECT count(*) = 0 FROM semel.events WHERE state IN ('pending', 'waiting')`)
	})
	return query[[]string](t, b, `SELECT array_agg(aggregatetype) FROM semel.events WHERE state = 'quarantined'`)
}

// A function of the user sends everything to one topic, and the outbox has a dead letter. Consumers of that topic's ordinary events would take
// the letter for a new one, so it is quarantined. That holds if this relay has never seen an ordinary event.
func TestLetters_AmongOrdinaryEvents(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.write(t, order("1", 1))
	b.exec(t, `UPDATE semel.outbox SET published_at = now()`)
	b.write(t, deadLetter("1"))
	all := toTopic("all", "a")
	relayhint.DestinationOf(all).Name.Target = ""
	b.relay(t, all, quick())

	require.Equal(t, []string{"shipping.dead"}, b.awaitSettled(t))
	require.Empty(t, all.messages())
	require.Contains(t, query[string](t, b, `SELECT max(last_error) FROM semel.outbox`), "route the events by their aggregate type")
}

// A function of the user sends everything to one topic, and the relay deletes each published event. Once it has
// seen an ordinary event, it quarantines the letters, and still publishes the ordinary events.
func TestLetters_AfterDeletedEvents(t *testing.T) {
	t.Parallel()

	b := setup(t)
	all, cfg := toTopic("all", "a"), quick()
	relayhint.DestinationOf(all).Name.Target = ""
	cfg.Done = outbox.Delete
	b.relay(t, all, cfg)

	b.write(t, order("1", 1))
	require.Empty(t, b.awaitSettled(t))
	b.write(t, deadLetter("2"), order("1", 2))

	require.Equal(t, []string{"shipping.dead"}, b.awaitSettled(t))
	require.Len(t, all.messages(), 2)
}

// The relay routes by aggregate type, and the outbox has more types and rows than the relay examines. Only the
// letter that shares an aggregate type with ordinary events is quarantined.
func TestLetters_ManyTypes(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.exec(t, `INSERT INTO semel.outbox (id, aggregatetype, aggregateid, type, published_at)
		SELECT gen_random_uuid(), 'order', n, 'Paid', now() FROM generate_series(1, 100100) AS n`)
	var events []outbox.Event
	for n := range 1100 {
		events = append(events, outbox.Event{AggregateType: "invoice", AggregateID: fmt.Sprint(n), Type: fmt.Sprint("type-", n)})
	}
	b.write(t, events...)
	cfg := quick()
	cfg.AttemptTimeout = 0
	b.relay(t, toTopic("", "a"), cfg)
	require.Empty(t, b.awaitSettled(t))

	amongOrders, amongInvoices := deadLetter("2"), deadLetter("3")
	amongOrders.AggregateType, amongInvoices.AggregateType = "order", "invoice"
	b.write(t, deadLetter("1"), amongOrders, amongInvoices)

	require.ElementsMatch(t, []string{"order", "invoice"}, b.awaitSettled(t))
}

// The relay finds no ordinary event, because another outbox writes them, or they are deleted or still to come.
// It quarantines a letter that goes to a fixed target or by its type, unless the place is named like the route.
func TestLetters_WithoutOrdinaryEvents(t *testing.T) {
	t.Parallel()

	to := func(target, place string) handler.Publisher {
		return describedRecorder{&recorder{}, relayhint.Describe(relayhint.KnownDestination{
			Name:  relayhint.Destination{System: relayhint.RabbitMQ, Target: target},
			Place: func(*handler.Message) string { return place },
		})}
	}
	const dead = "shipping.dead"
	tests := []struct {
		name, route   string
		publisher     handler.Publisher
		isQuarantined bool
	}{
		{name: "OneTopic", route: dead, publisher: toTopic("all", "a"), isQuarantined: true},
		{name: "PartOfAWord", route: "dead", publisher: toTopic("deadlines", "a"), isQuarantined: true},
		{name: "OneExchange", route: dead, publisher: to("shop", `exchange "shop" with routing key "OrderPaid"`), isQuarantined: true},
		{name: "SubjectByType", route: dead, publisher: to("", `subject "OrderPaid"`), isQuarantined: true},
		{name: "Endpoint", route: dead, publisher: toEndpoint(t, "https://localhost/s3cret"), isQuarantined: true},

		{name: "TopicOfTheRoute", route: dead, publisher: toTopic(dead, "a")},
		{name: "TopicWithAPrefix", route: dead, publisher: toTopic("prod.shipping.dead.v1", "a")},
		{name: "QueueOfTheRoute", route: "shipping-dead", publisher: to("111/shipping-dead.fifo", `queue "111/shipping-dead.fifo"`)},
		{name: "EndpointOfTheRoute", route: "letters", publisher: toEndpoint(t, "https://localhost/s3cret/letters")},
		{name: "RoutingKeyOfTheRoute", route: dead, publisher: to("shop", `exchange "shop" with routing key "shipping.dead"`)},
		{name: "ByAggregateType", route: dead, publisher: byAggregateType(t)},
		{name: "ByAggregateTypeWithAPrefix", route: dead, publisher: to("eu*", `exchange "eushipping.dead" with routing key "OrderPaid"`)},
		{name: "OwnFunction", route: dead, publisher: to("", `topic "graveyard"`)},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b, letter := setup(t), deadLetter("1")
			letter.AggregateType = tt.route
			b.write(t, letter)
			b.relay(t, tt.publisher, quick())

			require.Equal(t, tt.isQuarantined, len(b.awaitSettled(t)) == 1)
			require.NotContains(t, query[string](t, b, `SELECT coalesce(max(last_error), '') FROM semel.outbox`), "s3cret")
		})
	}
}
