package otel_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/breaker/httpbreaker"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/idempotency"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/brokers/relayhint"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/outbox"
	semelotel "github.com/semel-go/semel/telemetry/otel"
	"github.com/semel-go/semel/transports/memory"
)

// A handler sets a timer and writes an event, and its gate has met a rate limit. The
// publisher is already wrapped, as in a program that was written without Config.Telemetry.
func TestService_ReportsAllParts(t *testing.T) {
	t.Parallel()

	b := setup(t, semelotel.Config{})
	pay := func(ctx context.Context, tx pgx.Tx, _ *handler.Message) error {
		if err := inbox.NewTimers(b.Schema, "payments").Set(ctx, tx, inbox.Timer{ID: "expiry", Type: "expire", At: time.Now().Add(time.Hour)}); err != nil {
			return err
		}
		return outbox.NewWriter(b.Schema).Write(ctx, tx, outbox.Event{AggregateType: "order", AggregateID: b.Schema, Type: "paid"})
	}
	service, err := semel.New(b.NewPool(t, 4), semel.Config{
		Consumers: []semel.Consumer{{Name: "payments", Handler: pay, Config: inbox.Config{Schema: b.Schema, Gates: []*breaker.Breaker{limitedBreaker(t)}}}},
		Relays:    []semel.Relay{{Publisher: b.tel.Publisher(memory.NewQueue("events")), Config: outbox.RelayConfig{Schema: b.Schema}}},
		Telemetry: b.tel, Logger: quiet(),
	})
	require.NoError(t, err)
	start(t, func(ctx context.Context) error { return service.Run(ctx) })

	_, err = service.Inbox("payments").Process(t.Context(), &handler.Message{ID: "evt_1"})

	require.NoError(t, err)
	await(t, "the published event in the metrics", func() bool { return b.total(t, "semel.relay.published_events") == 1 })
	all := b.collect(t)
	for _, name := range []string{
		"messaging.process.duration", "messaging.client.sent.messages", "semel.consumer.messages", "semel.timers.scheduled", "semel.breaker.rate_limited_calls",
	} {
		require.Equal(t, 1.0, all[name].total, name)
	}
}

func TestPublisher_KeepsTheDestination(t *testing.T) {
	t.Parallel()

	tel, err := semelotel.New(semelotel.Config{})
	require.NoError(t, err)
	described := struct {
		handler.Publisher
		relayhint.Description
	}{Description: relayhint.Describe(relayhint.KnownDestination{})}

	require.NotNil(t, relayhint.DestinationOf(tel.Publisher(described)))
}

// limitedBreaker returns a breaker whose provider has answered one request with 429.
func limitedBreaker(t *testing.T) *breaker.Breaker {
	t.Helper()
	provider := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Retry-After", "1")
		w.WriteHeader(http.StatusTooManyRequests)
	}))
	defer provider.Close()
	transport := httpbreaker.New(httpbreaker.Config{})
	gate, err := transport.BreakerFor(provider.URL)
	require.NoError(t, err)
	resp, err := (&http.Client{Transport: transport}).Get(provider.URL)
	if err == nil {
		require.NoError(t, resp.Body.Close())
	}
	return gate
}

// startAPI runs a service in a schema of its own. Its API refuses one request.
func (b *testBundle) startAPI(t *testing.T) {
	t.Helper()
	db := pgtest.New(t)
	service, err := semel.New(db.NewPool(t, 4), semel.Config{
		Consumers: []semel.Consumer{{Name: "orders", Handler: handler.Skip, Config: inbox.Config{Schema: db.Schema}}},
		Telemetry: b.tel, Logger: quiet(),
	})
	require.NoError(t, err)
	keys, err := idempotency.New(db.Pool, "shop", idempotency.Config{Scope: func(*http.Request) string { return "ann" }, Schema: db.Schema})
	require.NoError(t, err)
	start(t, func(ctx context.Context) error { return service.Run(ctx, keys.Run) })
	h := keys.Handler(func(http.ResponseWriter, *http.Request, pgx.Tx) error { return nil })
	h.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(http.MethodPost, "/orders", nil))
}
