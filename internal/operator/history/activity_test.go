package history_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/operator/history"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/outbox"
	"github.com/semel-go/semel/transports/memory"
)

// always is a step that contains every test.
const always = 100 * 365 * 24 * time.Hour

func TestFigures_OfAConsumer(t *testing.T) {
	t.Parallel()

	b := setup(t)
	in := b.inbox(t, "shipping", func(_ context.Context, _ pgx.Tx, msg *handler.Message) error {
		if msg.ID == "evt_bad" {
			return errCarrier
		}
		return nil
	}, inbox.Config{Retry: inbox.Retry{Attempts: 3}})
	for i := range 4 {
		process(t, in, paid(fmt.Sprint("evt_", i)), handler.Processed)
	}
	process(t, in, paid("evt_0"), handler.Duplicate)
	process(t, in, paid("evt_bad"), handler.Dead)
	_, err := in.StoreAll(t.Context(), []*handler.Message{paid("evt_1"), paid("a"), paid("b"), paid("c"), paid("d"), paid("e")})
	require.NoError(t, err)
	b.flush(t)

	figures, err := b.store.Figures(t.Context(), b.Pool, time.Time{}, always)

	require.NoError(t, err)
	require.Equal(t, []history.Figure{{
		Consumer: "shipping", At: time.Unix(0, 0).UTC(), Handled: 4, Duplicates: 2, Dead: 1, FailedAttempts: 3, Waiting: 5, InBroker: -1,
	}}, figures)
}

func TestFigures_Steps(t *testing.T) {
	t.Parallel()

	b := setup(t)
	noon := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	b.exec(t, `INSERT INTO consumers (id, name) VALUES (1, 'shipping')`)
	b.exec(t, `
		INSERT INTO activity_figures (consumer_id, minute, handled, waiting, in_broker)
		SELECT 1, $1::timestamptz + n * interval '1 minute', 10, nullif(n, 4), CASE WHEN n = 1 THEN 77 END FROM generate_series(-3, 6) AS n`, noon)

	figures, err := b.store.Figures(t.Context(), b.Pool, noon.Add(2*time.Minute), 5*time.Minute)

	require.NoError(t, err)
	require.Equal(t, []history.Figure{
		{Consumer: "shipping", At: noon, Handled: 50, Waiting: 3, InBroker: 77},
		{Consumer: "shipping", At: noon.Add(5 * time.Minute), Handled: 20, Waiting: 6, InBroker: -1},
	}, figures)
	for _, step := range []time.Duration{0, -time.Minute, 90 * time.Second} {
		_, err = b.store.Figures(t.Context(), b.Pool, noon, step)
		require.ErrorContains(t, err, "multiple of a minute")
	}
}

// A relay sampled a backlog and published it. Then it stopped, and new events wait.
func TestOutboxFigures_WithoutARelay(t *testing.T) {
	t.Parallel()

	b := setup(t)
	tx, err := b.Pool.Begin(t.Context()) // holds now() still
	require.NoError(t, err)
	defer func() { require.NoError(t, tx.Rollback(t.Context())) }()
	_, err = tx.Exec(t.Context(), `
		INSERT INTO activity_outbox (minute, aggregatetype, waiting) VALUES (date_trunc('minute', now()) - interval '9 minutes', 'order', 40);
		INSERT INTO outbox (id, aggregatetype, aggregateid, type, created_at, published_at)
		SELECT gen_random_uuid(), 'order', '1', 'Paid', now() - age * interval '1 minute', CASE WHEN age > 5 THEN now() END FROM unnest('{9,3,3,1}'::int[]) AS age`)
	require.NoError(t, err)

	figures, err := b.store.OutboxFigures(t.Context(), tx, time.Time{}, time.Minute)

	require.NoError(t, err)
	var got []string
	for _, f := range figures {
		got = append(got, fmt.Sprint(f.AggregateType, " ", f.At.Sub(figures[0].At).Minutes(), " ", f.Waiting))
	}
	require.Equal(t, []string{"order 0 40", "order 6 2", "order 7 2", "order 8 3", "order 9 3"}, got)
}

func TestPauses_OfAGate(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	var recovered atomic.Bool
	gate, queue := breaker.New("payments", breaker.Config{OpenFor: 50 * time.Millisecond}), memory.NewQueue("orders")
	in := b.inbox(t, "refunds", func(ctx context.Context, _ pgx.Tx, _ *handler.Message) error {
		return gate.Do(ctx, func(context.Context) error {
			if recovered.Load() {
				return nil
			}
			return handler.Unavailable(errors.New("401 Unauthorized"))
		})
	}, inbox.Config{Gates: []*breaker.Breaker{gate}})
	queue.Publish(t.Context(), []*handler.Message{{ID: "1"}, {ID: "2"}, {ID: "3"}, {ID: "4"}, {ID: "5"}})
	pauses := func() []history.Pause {
		b.flush(t)
		pauses, err := b.store.Pauses(t.Context(), b.Pool, time.Time{})
		require.NoError(t, err)
		return pauses
	}

	stop := start(t, func(ctx context.Context) error { return in.Run(ctx, memory.NewSource(queue)) })
	testkit.Await(t, "the pause", func() bool { return in.Stats().Paused })
	require.Equal(t, []string{"dependency"}, in.Stats().PausedBy)
	p := pauses()[0]
	require.Equal(t, history.Pause{Consumer: "refunds", Process: p.Process, Cause: history.PauseGate, Dependency: "payments", Error: p.Error, BeganAt: p.BeganAt}, p)
	require.Contains(t, p.Error, "401 Unauthorized")
	require.True(t, b.processes(t)[0].Alive)

	recovered.Store(true)
	testkit.Await(t, "the end of the pause", func() bool { return in.Stats().PausedBy == nil })
	require.False(t, pauses()[0].EndedAt.IsZero())

	stop()
	process := b.processes(t)[0]
	require.Equal(t, []any{"refunds", false, false, false}, []any{process.Consumer, process.Alive, process.OnDemand, process.StoppedAt.IsZero()})
}

func (b *testBundle) processes(t *testing.T) []history.Process {
	t.Helper()
	processes, err := b.store.Processes(t.Context(), b.Pool, time.Time{})
	require.NoError(t, err)
	return processes
}

func TestPauses_EndWithACrash(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.exec(t, `
		INSERT INTO activity_processes (id, consumer_id, name, started_at, seen_at) VALUES (message_id('p'), 1, 'shop-2/811', now() - interval '3 hours', now() - interval '1 hour');
		INSERT INTO activity_pauses (process_id, number, cause, began_at) VALUES (message_id('p'), 1, 'database', now() - interval '2 hours')`)

	process := b.processes(t)[0]
	pauses, err := b.store.Pauses(t.Context(), b.Pool, process.SeenAt)
	require.NoError(t, err)
	later, err := b.store.Pauses(t.Context(), b.Pool, process.SeenAt.Add(time.Second))
	require.NoError(t, err)

	require.False(t, process.Alive)
	require.Equal(t, process.SeenAt, pauses[0].EndedAt)
	require.Empty(t, later)
}

// absentBroker refuses every event as unavailable.
type absentBroker struct{}

func (absentBroker) Publish(_ context.Context, msgs []*handler.Message) []error {
	errs := make([]error, len(msgs))
	for i := range errs {
		errs[i] = handler.Unavailable(errors.New("connection refused"))
	}
	return errs
}

func TestRelay_RecordsBacklogAndOutage(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	b.exec(t, `SELECT outbox_write('order', n::text, 'Paid', '{}') FROM generate_series(1, 3) AS n`)
	relay, err := outbox.NewRelay(b.Pool, absentBroker{}, outbox.RelayConfig{Schema: b.Schema, Name: "shop-2", Logger: slog.New(slog.DiscardHandler)})
	require.NoError(t, err)

	stop := start(t, relay.Run)
	testkit.Await(t, "the recorded activity", func() bool {
		var sampled bool
		require.NoError(t, b.Pool.QueryRow(t.Context(), `SELECT EXISTS (SELECT FROM activity_outbox WHERE (aggregatetype, waiting) = ('order', 3))`).Scan(&sampled))
		return sampled && relay.Stats().Outages > 0
	})
	stop()

	pauses, err := b.store.Pauses(t.Context(), b.Pool, time.Time{})
	require.NoError(t, err)
	require.Len(t, pauses, 1)
	p := pauses[0]
	require.Equal(t, history.Pause{Process: "shop-2", Cause: history.PauseBroker, Dependency: "order", Error: p.Error, BeganAt: p.BeganAt, EndedAt: p.EndedAt}, p)
	require.Contains(t, p.Error, "connection refused")
}

// The tables of activity are locked, and a write is waiting. Messages must not notice.
func TestRecording_NeverHoldsUpMessages(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	tx, err := b.Pool.Begin(t.Context())
	require.NoError(t, err)
	defer func() { require.NoError(t, tx.Rollback(t.Context())) }()
	_, err = tx.Exec(t.Context(), `LOCK TABLE activity_processes, activity_figures, activity_messages, activity_pauses`)
	require.NoError(t, err)
	in, err := inbox.New(b.NewPool(t, 1), "shipping", succeed, inbox.Config{Schema: b.Schema, Activity: inbox.ActivityAll})
	require.NoError(t, err)
	process(t, in, paid("evt_first"), handler.Processed)

	flushed := make(chan error, 1)
	go func() { flushed <- in.FlushActivity(t.Context()) }()
	for i := range 20 {
		process(t, in, paid(fmt.Sprint("evt_", i)), handler.Processed)
	}

	require.Error(t, <-flushed)
}
