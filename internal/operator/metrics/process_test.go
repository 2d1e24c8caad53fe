package metrics_test

import (
	"context"
	"errors"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/operator/metrics"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/outbox"
	"github.com/semel-go/semel/transports/memory"
)

func start(t *testing.T, run func(context.Context) error) {
	t.Helper()
	done := make(chan error, 1)
	go func() { done <- run(t.Context()) }()
	t.Cleanup(func() { require.NoError(t, <-done) })
}

func TestProcess_Consumers(t *testing.T) {
	t.Parallel()

	db := pgtest.New(t)
	var p metrics.Process
	for range 2 { // two inboxes of one consumer
		in, err := inbox.New(db.Pool, "shipping", func(_ context.Context, _ pgx.Tx, msg *handler.Message) error {
			if msg.ID == "poison" {
				return handler.Permanent(errors.New("no such order"))
			}
			return nil
		}, inbox.Config{Schema: db.Schema, Logger: quiet(), Observer: inbox.ObserverFunc(func(_ context.Context, e inbox.Event) { p.Observe(e) })})
		require.NoError(t, err)
		p.AddConsumer(in)
		p.AddConsumer(in)
		for _, id := range []string{"a", "b", "poison"} {
			_, err := in.Process(t.Context(), &handler.Message{ID: id})
			require.NoError(t, err)
		}
	}
	p.AddConsumer(nil)

	require.Subset(t, named(p.Read), map[string]float64{
		"consumer.messages shipping processed": 2, "consumer.messages shipping duplicate": 3, "consumer.messages shipping dead": 1,
		"consumer.dead_letters shipping permanent": 1, "consumer.dead_letters shipping exhausted": 0,
		"consumer.failed_attempts shipping": 1, "consumer.paused shipping database": 0,
	})
}

// The engine refunds failed attempts when their breaker opens. A counter that
// decreased would look like a restart, and its rate would jump.
func TestProcess_OpenGate(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	db := pgtest.New(t)
	var p metrics.Process
	var mu sync.Mutex
	var highest float64
	bank := breaker.New("bank", breaker.Config{OpenFor: time.Hour})
	in, err := inbox.New(db.Pool, "billing", func(ctx context.Context, _ pgx.Tx, _ *handler.Message) error {
		mu.Lock()
		defer mu.Unlock()
		highest = max(highest, named(p.Read)["consumer.failed_attempts billing"])
		return bank.Do(ctx, func(context.Context) error { return handler.Unavailable(errors.New("no answer")) })
	}, inbox.Config{Schema: db.Schema, Logger: quiet(), Gates: []*breaker.Breaker{bank}, QuickDelay: time.Millisecond})
	require.NoError(t, err)
	p.AddConsumer(in)
	p.AddBreaker(bank)
	p.AddBreaker(bank)
	queue := memory.NewQueue("orders")
	require.NoError(t, queue.Publish(t.Context(), []*handler.Message{{ID: "a"}})[0])

	start(t, func(ctx context.Context) error { return in.Run(ctx, memory.NewSource(queue)) })

	require.Eventually(t, func() bool { s := in.Stats(); return s.Paused && s.FailedAttempts == 0 }, deadline, tick)
	mu.Lock()
	defer mu.Unlock()
	require.Positive(t, highest)
	require.Subset(t, named(p.Read), map[string]float64{
		"consumer.failed_attempts billing": highest, "consumer.paused billing dependency": 1, "consumer.paused billing database": 0,
		"breaker.state bank open": 1, "breaker.state bank closed": 0, "breaker.failed_calls bank": 3, "breaker.openings bank": 1,
	})
}

// Two consumers share three gates. One was also added, and one belongs to a transport's list.
func TestProcess_GatesCountOnce(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	db := pgtest.New(t)
	var gates []*breaker.Breaker
	for _, name := range []string{"gate", "added", "listed"} {
		gate := breaker.New(name, breaker.Config{})
		require.NoError(t, gate.Do(t.Context(), func(context.Context) error { return nil }))
		gates = append(gates, gate)
	}
	var p metrics.Process
	p.AddBreaker(gates[1])
	p.AddBreakers(func() []breaker.Stats { return []breaker.Stats{gates[2].Stats()} })
	for _, name := range []string{"billing", "refunds"} {
		in, err := inbox.New(db.Pool, name, func(context.Context, pgx.Tx, *handler.Message) error { return nil }, inbox.Config{Gates: gates})
		require.NoError(t, err)
		p.AddConsumer(in)
	}

	require.Subset(t, named(p.Read), map[string]float64{"breaker.calls gate": 1, "breaker.calls added": 1, "breaker.calls listed": 1})
}

func TestProcess_RateLimitedCalls(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	var p metrics.Process
	p.AddBreakers(func() []breaker.Stats { return []breaker.Stats{{Name: "bank", RateLimited: 7}} })

	require.Subset(t, named(p.Read), map[string]float64{"breaker.rate_limited_calls bank": 7, "breaker.failed_calls bank": 0})
}

func TestProcess_LabelsAreBounded(t *testing.T) {
	t.Parallel()

	const names = metrics.MaxLabels + 20
	db := pgtest.New(t)
	exec(t, db, `INSERT INTO outbox (id, aggregatetype, aggregateid, type) SELECT gen_random_uuid(), 'type' || i, '1', 'Made' FROM generate_series(1, $1) AS i`, names)
	relay, err := outbox.NewRelay(db.Pool, memory.NewQueue("events"), outbox.RelayConfig{Schema: db.Schema, Logger: quiet()})
	require.NoError(t, err)
	var p metrics.Process
	p.AddRelay(relay)
	p.AddRelay(relay)
	p.AddBreakers(func() (all []breaker.Stats) {
		for i := range names {
			all = append(all, breaker.Stats{Name: "host" + strconv.Itoa(i), State: breaker.Open, Calls: 1})
		}
		return all
	})

	start(t, relay.Run)

	require.Eventually(t, func() bool { return len(relay.Stats().Kinds) == names }, deadline, tick)
	got, series := named(p.Read), make(map[string]int)
	for name := range got {
		series[strings.Fields(name)[0]]++
	}
	require.Subset(t, got, map[string]float64{"relay.published_events (others)": 20, "breaker.state (others) open": 20})
	require.Subset(t, series, map[string]int{"relay.published_events": metrics.MaxLabels + 1, "breaker.calls": metrics.MaxLabels})
}
