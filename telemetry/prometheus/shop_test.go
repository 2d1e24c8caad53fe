package prometheus_test

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"strconv"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/idempotency"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/outbox"
	semelprom "github.com/semel-go/semel/telemetry/prometheus"
	"github.com/semel-go/semel/transports/memory"
)

// shop is a service on a bad day. Shipping gets duplicates and poison, the bank of billing
// is unavailable, a key of the ledger is blocked, and the relay refuses some events.
type shop struct {
	*pgtest.DB
	collector *semelprom.Collector
}

// startShop runs the shop until the test ends.
func startShop(t *testing.T) *semelprom.Collector {
	t.Helper()
	s := &shop{DB: pgtest.New(t)}
	var err error
	s.collector, err = semelprom.New(semelprom.Config{Backlog: s.Pool, Schema: s.Schema, Logger: quiet()})
	require.NoError(t, err)
	s.startLedger(t)
	s.startBilling(t)
	s.startShipping(t)
	s.startRelay(t)
	s.startAPI(t)
	return s.collector
}

func start(t *testing.T, run func(context.Context) error) {
	t.Helper()
	done := make(chan error, 1)
	go func() { done <- run(t.Context()) }()
	t.Cleanup(func() { require.NoError(t, <-done) })
}

func (s *shop) consumer(t *testing.T, name string, h handler.Func, cfg inbox.Config) *inbox.Inbox {
	t.Helper()
	cfg.Schema, cfg.Observer, cfg.Logger, cfg.Workers, cfg.QuickDelay = s.Schema, s.collector, quiet(), 1, time.Millisecond
	in, err := inbox.New(s.NewPool(t, 4), name, h, cfg)
	require.NoError(t, err)
	s.collector.AddConsumer(in)
	return in
}

func (s *shop) startLedger(t *testing.T) {
	t.Helper()
	in := s.consumer(t, "ledger", func(context.Context, pgx.Tx, *handler.Message) error {
		return handler.Permanent(errors.New("no such account"))
	}, inbox.Config{Ordering: inbox.Strict})
	for _, id := range []string{"parked", "behind"} {
		_, err := in.Process(t.Context(), &handler.Message{ID: id, Key: []byte("account-1")})
		require.NoError(t, err)
	}
	_, err := s.Pool.Exec(t.Context(), `UPDATE inbox_messages SET parked_at = parked_at - interval '1 hour'`)
	require.NoError(t, err)
	_, err = s.Pool.Exec(t.Context(), `
		INSERT INTO losses (consumer_id, source, lost_since, lost_until, topic, topic_id, partition, from_offset, to_offset, deleted)
		VALUES (consumer_id('ledger'), 'shop', now(), now(), 'postings', 'a', 0, 20, 20, 15)`)
	require.NoError(t, err)
	start(t, in.Work)
}

func (s *shop) startBilling(t *testing.T) {
	t.Helper()
	bank, queue := breaker.New("bank", breaker.Config{OpenFor: 200 * time.Millisecond, OpenMax: time.Second}), memory.NewQueue("invoices")
	s.collector.AddBreaker(bank)
	in := s.consumer(t, "billing", func(ctx context.Context, _ pgx.Tx, _ *handler.Message) error {
		return bank.Do(ctx, func(context.Context) error { return handler.Unavailable(errors.New("no answer")) })
	}, inbox.Config{Gates: []*breaker.Breaker{bank}})
	require.NoError(t, queue.Publish(t.Context(), []*handler.Message{{ID: "invoice-1"}})[0])
	_, err := s.Pool.Exec(t.Context(), `INSERT INTO calls (consumer_id, message_id, step, idempotency_key, state)
		VALUES (consumer_id('billing'), gen_random_uuid(), 'charge', 'key', 4)`)
	require.NoError(t, err)
	start(t, func(ctx context.Context) error { return in.Run(ctx, counted{memory.NewSource(queue)}) })
}

// counted is a source whose broker has a backlog.
type counted struct{ *memory.Source }

func (counted) Backlog(context.Context) (map[string]int64, error) {
	return map[string]int64{"invoices": 740}, nil
}

func (s *shop) startShipping(t *testing.T) {
	t.Helper()
	events, queue := outbox.NewWriter(s.Schema), memory.NewQueue("orders")
	in := s.consumer(t, "shipping", func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		if msg.Type == "poison" {
			return handler.Permanent(errors.New("no such order"))
		}
		return events.Write(ctx, tx, outbox.Event{AggregateType: "parcel", AggregateID: msg.ID, Type: msg.Type})
	}, inbox.Config{MaxBatch: 10})
	start(t, func(ctx context.Context) error { return in.Run(ctx, memory.NewSource(queue)) })
	start(t, func(ctx context.Context) error {
		orders := time.NewTicker(300 * time.Millisecond)
		defer orders.Stop()
		for round := 0; ; round++ {
			var msgs []*handler.Message
			for i, kind := range []string{"good", "good", "good", "good", "good", "good", "refused", "poison"} {
				msgs = append(msgs, &handler.Message{ID: strconv.Itoa(round) + "-" + strconv.Itoa(i), Type: kind})
			}
			queue.Publish(ctx, append(msgs, msgs[0]))
			select {
			case <-orders.C:
			case <-ctx.Done():
				return nil
			}
		}
	})
}

func (s *shop) startRelay(t *testing.T) {
	t.Helper()
	relay, err := outbox.NewRelay(s.NewPool(t, 4), memory.NewQueue("parcels"), outbox.RelayConfig{
		Schema: s.Schema, Logger: quiet(), Poll: 100 * time.Millisecond,
		Validate: func(msg *handler.Message) error {
			if msg.Type == "refused" {
				return handler.Permanent(errors.New("unknown type"))
			}
			return nil
		},
	})
	require.NoError(t, err)
	s.collector.AddRelay(relay)
	start(t, relay.Run)
}

// startAPI runs a service in a schema of its own. Its API refuses one request.
func (s *shop) startAPI(t *testing.T) {
	t.Helper()
	db := pgtest.New(t)
	service, err := semel.New(db.NewPool(t, 4), semel.Config{
		Consumers: []semel.Consumer{{Name: "orders", Handler: handler.Skip, Config: inbox.Config{Schema: db.Schema}}},
		Telemetry: s.collector, Logger: quiet(),
	})
	require.NoError(t, err)
	keys, err := idempotency.New(db.Pool, "shop", idempotency.Config{Scope: func(*http.Request) string { return "ann" }, Schema: db.Schema})
	require.NoError(t, err)
	start(t, func(ctx context.Context) error { return service.Run(ctx, keys.Run) })
	h := keys.Handler(func(http.ResponseWriter, *http.Request, pgx.Tx) error { return nil })
	h.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest(http.MethodPost, "/orders", nil))
}
