package outbox_test

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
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

// A relay has one topic, and the outbox has a dead letter. Consumers of that topic's ordinary events would take
// the letter for a new one, so it is quarantined. That holds if this relay has never seen an ordinary event.
func TestLetters_AmongOrdinaryEvents(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.write(t, order("1", 1))
	b.exec(t, `UPDATE semel.outbox SET published_at = now()`)
	b.write(t, deadLetter("1"))
	all := toTopic("all", "a")
	b.relay(t, all, quick())

	require.Equal(t, []string{"shipping.dead"}, b.awaitSettled(t))
	require.Empty(t, all.messages())
	require.Contains(t, query[string](t, b, `SELECT max(last_error) FROM semel.outbox`), "route the events by their aggregate type")
}

// A topic has had only dead letters, which are published. Then ordinary events follow. Those are published
// too, and only the later letters are quarantined, even if the relay deletes each published event.
func TestLetters_BeforeOrdinaryEvents(t *testing.T) {
	t.Parallel()

	b := setup(t)
	all, cfg := toTopic("all", "a"), quick()
	cfg.Done = outbox.Delete
	b.relay(t, all, cfg)

	for _, event := range []outbox.Event{deadLetter("1"), order("1", 1)} {
		b.write(t, event)
		require.Empty(t, b.awaitSettled(t))
	}
	b.write(t, deadLetter("2"), order("1", 2))

	require.Equal(t, []string{"shipping.dead"}, b.awaitSettled(t))
	require.Len(t, all.messages(), 3)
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

// The relay has one topic and finds no ordinary event, because another outbox writes them or they are deleted.
// It publishes the letters, and warns once. It is silent if the topic has the name of the route.
func TestLetters_WithoutOrdinaryEvents(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name, topic string
		warnings    int
	}{
		{name: "OneTopic", topic: "all", warnings: 1},
		{name: "TopicOfTheRoute", topic: "shipping.dead"},
		{name: "TopicByType"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			b.write(t, deadLetter("1"), deadLetter("2"))
			var log testkit.Log
			cfg := quick()
			cfg.Logger = slog.New(slog.NewTextHandler(&log, nil))
			b.relay(t, toTopic(tt.topic, "a"), cfg)

			require.Empty(t, b.awaitSettled(t))
			require.Equal(t, tt.warnings, strings.Count(log.String(), "relay is publishing dead letters without their route"))
		})
	}
}
