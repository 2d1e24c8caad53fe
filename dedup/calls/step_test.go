package calls_test

import (
	"context"
	"log/slog"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/services"
)

type invoice struct{ Cents int }

func (invoice) Validate() error { return nil }

func (b *testBundle) process(t *testing.T, h handler.Func, cfg inbox.Config, ids ...string) {
	t.Helper()
	cfg.Schema, cfg.QuickDelay, cfg.Logger = b.Schema, time.Millisecond, slog.New(slog.DiscardHandler)
	in, err := inbox.New(b.Pool, consumer, h, cfg)
	require.NoError(t, err)
	for _, id := range ids {
		outcome, err := in.Process(t.Context(), &handler.Message{ID: id, Payload: []byte(`{"Cents":30}`)})
		require.NoError(t, err)
		require.Equal(t, handler.Processed, outcome)
	}
}

// The first answer is lost, and the handler fails after the second. The third attempt gets the stored result.
func TestStep_TakesEffectOnce(t *testing.T) {
	t.Parallel()

	setupEngine(t).requireStepOnce(t)
}

func TestStep_PgBouncer(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for _, mode := range pgtest.QueryModes() {
		t.Run(mode, func(t *testing.T) {
			t.Parallel()

			b := setupEngine(t)
			pool := inboxkit.PoolThrough(t, b.PgBouncerFor(t, mode), "&default_query_exec_mode="+mode)
			b.DB = &pgtest.DB{Schema: b.Schema, Pool: pool}
			b.ledger = b.newLedger(t)

			b.requireStepOnce(t)
		})
	}
}

// requireStepOnce plays the scenario of [TestStep_TakesEffectOnce].
func (b *testBundle) requireStepOnce(t *testing.T) {
	t.Helper()
	b.provider.works, b.provider.fails = true, []error{errReset}
	send := func(ctx context.Context, key string, value invoice) ([]byte, error) {
		if value.Cents != 30 {
			return nil, handler.Permanent(errReset)
		}
		return b.provider.call(ctx, key)
	}
	record := func(ctx context.Context, tx pgx.Tx, _ invoice, result []byte, _ *handler.Message) error {
		if handler.CauseFrom(ctx).Attempt < 3 {
			return errReset
		}
		_, err := tx.Exec(ctx, `INSERT INTO effects VALUES ($1)`, string(result))
		return err
	}

	b.process(t, handler.Prepared(calls.Step(b.ledger, step, send, calls.Options{KeyTTL: hour}), record), inbox.Config{}, "evt_1")

	b.requireOneEffect(t)
	require.Len(t, b.provider.requests(), 2)
}

func TestStep_ImpossibleArguments(t *testing.T) {
	t.Parallel()

	ledger := setup(t).ledger
	send := func(context.Context, string, invoice) ([]byte, error) { return nil, nil }

	require.Panics(t, func() { calls.Step(nil, step, send, calls.Options{KeyTTL: hour}) })
	require.Panics(t, func() { calls.Step[invoice](ledger, step, nil, calls.Options{KeyTTL: hour}) })
	require.Panics(t, func() { calls.Step(ledger, "", send, calls.Options{KeyTTL: hour}) })
	require.Panics(t, func() { calls.Step(ledger, step, send, calls.Options{AskFirst: true}) })
}

// A handler that calls Do holds a connection while it waits for a second one. Such programs
// exist, so they keep working, and get one warning.
func TestDo_WarnsInsideATransaction(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	type do = func(context.Context, *handler.Message) error
	nothing := func(context.Context, pgx.Tx, invoice, bool, *handler.Message) error { return nil }
	tests := []struct {
		name         string
		consumer     func(do) (handler.Func, inbox.Config)
		wantWarnings int
	}{
		{name: "Handler", wantWarnings: 1, consumer: func(call do) (handler.Func, inbox.Config) {
			return func(ctx context.Context, _ pgx.Tx, msg *handler.Message) error { return call(ctx, msg) }, inbox.Config{}
		}},
		{name: "BatchFunc", wantWarnings: 1, consumer: func(call do) (handler.Func, inbox.Config) {
			return handler.Batch(func(ctx context.Context, _ pgx.Tx, msgs []*handler.Message) error {
				return call(handler.ContextOf(ctx, msgs[0]), msgs[0])
			}), inbox.Config{}
		}},
		{name: "ConfigPrepare", consumer: func(call do) (handler.Func, inbox.Config) {
			return func(context.Context, pgx.Tx, *handler.Message) error { return nil }, inbox.Config{Prepare: call}
		}},
		{name: "Prepared", consumer: func(call do) (handler.Func, inbox.Config) {
			prepare := func(ctx context.Context, _ invoice, msg *handler.Message) (bool, error) { return true, call(ctx, msg) }
			return handler.Prepared(prepare, nothing), inbox.Config{}
		}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			var log testkit.Log
			b := setup(t, func(cfg *calls.Config) { cfg.Logger = log.Logger(slog.LevelWarn) })
			h, cfg := tt.consumer(func(ctx context.Context, msg *handler.Message) error {
				_, err := b.ledger.Do(ctx, msg, step, b.provider.call, calls.Options{KeyTTL: hour})
				return err
			})

			b.process(t, h, cfg, "evt_1", "evt_2")

			require.Equal(t, 2, b.provider.effects())
			require.Len(t, log.Lines("inside a handler's transaction", "consumer="+consumer, "step="+step), tt.wantWarnings)
		})
	}
}
