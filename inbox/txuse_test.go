package inbox_test

import (
	"context"
	"database/sql"
	"log/slog"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/handler/sqltx"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/control"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
	"github.com/semel-go/semel/outbox"
)

const unusedTxWarning = "the handler has not used its transaction"

func ignoreTx(context.Context, pgx.Tx, *handler.Message) error { return nil }

// A repository kept its own pool. After three kills it had credited 250 instead of 200, and the log was silent.
func TestUnusedTx_WarnsOnce(t *testing.T) {
	t.Parallel()

	b := setup(t)
	var log testkit.Log
	in := b.Inbox(t, func(ctx context.Context, _ pgx.Tx, _ *handler.Message) error {
		_, err := b.Pool.Exec(ctx, `UPDATE balances SET amount = amount + 1`)
		return err
	}, inbox.Config{Workers: 1, Logger: log.Logger(slog.LevelWarn)})
	msgs := inboxkit.DistinctKeys(41)

	inboxkit.ProcessAll(t, in, msgs[:19]...)
	inboxkit.RequireOutcome(t, in, msgs[0], handler.Duplicate)
	require.Empty(t, log.Lines(unusedTxWarning))

	inboxkit.ProcessAll(t, in, msgs[19])
	require.Len(t, log.Lines(unusedTxWarning, "consumer=shipping"), 1)

	inboxkit.ProcessAll(t, in, msgs[20:]...)
	require.Len(t, log.Lines(unusedTxWarning), 1)
}

// The rows share a database and its pool, so they run one after another.
func TestUnusedTx_KindsOfHandlers(t *testing.T) {
	t.Parallel()

	b := setup(t)
	guard := dedup.NewStore(b.Schema).VersionGuard(dedup.GuardConfig{Kind: dedup.OneKind})
	prepare := func(context.Context, *handler.Message) error { return nil }
	ledger, err := calls.New(b.Pool, calls.Config{Schema: b.Schema, Logger: slog.New(slog.DiscardHandler)})
	require.NoError(t, err)
	onlyFirst := func(h handler.Func) handler.Func { return handler.Mux(map[string]handler.Func{"first": h}, ignoreTx) }

	tests := []struct {
		name     string
		handler  handler.Func
		prepare  func(context.Context, *handler.Message) error
		warnings int
	}{
		{name: "Ignores", handler: ignoreTx, warnings: 1},
		{name: "WritesOnce", handler: onlyFirst(inboxkit.Effect)},
		{name: "SQLIgnores", handler: sqltx.Func(func(context.Context, *sql.Tx, *handler.Message) error { return nil }), warnings: 1},
		{name: "SQLUses", handler: sqltx.Func(func(ctx context.Context, tx *sql.Tx, _ *handler.Message) error {
			_, err := tx.ExecContext(ctx, `SELECT`)
			return err
		})},
		{name: "GuardedIgnores", handler: guard(ignoreTx), warnings: 1},
		{name: "GuardedWrites", handler: guard(inboxkit.Effect)},
		{name: "BatchIgnores", handler: handler.Batch(func(context.Context, pgx.Tx, []*handler.Message) error { return nil }), warnings: 1},
		{name: "BatchWrites", handler: handler.Batch(func(ctx context.Context, tx pgx.Tx, msgs []*handler.Message) error {
			return inboxkit.Effect(ctx, tx, msgs[0])
		})},
		{name: "Queued", handler: handler.Queued(func(_ context.Context, batch *pgx.Batch, _ *handler.Message) error {
			batch.Queue(`SELECT`)
			return nil
		})},
		{name: "QueuesNothing", handler: handler.Queued(func(context.Context, *pgx.Batch, *handler.Message) error { return nil })},
		{name: "Skip", handler: handler.Skip},
		{name: "Prepared", handler: inboxkit.PreparedForAnyPayload(prepare, ignoreTx)},
		{name: "IgnoresBesidePrepared", handler: onlyFirst(inboxkit.PreparedForAnyPayload(prepare, ignoreTx)), warnings: 1},
		{name: "ConfigPrepare", handler: ignoreTx, prepare: prepare},
		{name: "Ledger", handler: func(ctx context.Context, _ pgx.Tx, msg *handler.Message) error {
			_, err := ledger.Do(ctx, msg, "charge", func(context.Context, string) ([]byte, error) { return nil, nil }, calls.Options{KeyTTL: time.Hour})
			return err
		}},
		{name: "Outbox", handler: func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
			return outbox.NewWriter(b.Schema).Write(ctx, tx, outbox.Event{AggregateType: "order", AggregateID: msg.ID, Type: "OrderPaid"})
		}},
		{name: "Timer", handler: func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
			return inbox.NewTimers(b.Schema, handler.CauseFrom(ctx).Consumer).Set(ctx, tx, inbox.Timer{ID: "remind " + msg.ID, After: time.Hour})
		}},
	}
	for _, tt := range tests {
		for way, maxBatch := range map[string]int{"Alone": 1, "Batched": 25} {
			t.Run(tt.name+way, func(t *testing.T) {
				var log testkit.Log
				cfg := inbox.Config{Workers: 1, MaxBatch: maxBatch, Prepare: tt.prepare, Logger: log.Logger(slog.LevelWarn)}
				in := b.InboxOn(t, b.Pool, tt.name+way, tt.handler, cfg)
				msgs := inboxkit.DistinctKeys(21)
				msgs[0].Type = "first"
				for _, msg := range msgs {
					msg.Version = 1
				}

				outcomes := inboxkit.ProcessAll(t, in, msgs...)

				require.Subset(t, []handler.Outcome{handler.Processed, handler.Skipped}, outcomes, log.String())
				require.Len(t, log.Lines(unusedTxWarning), tt.warnings)
			})
		}
	}
}

func TestUnusedTx_StoredMessages(t *testing.T) {
	t.Parallel()

	for way, maxBatch := range map[string]int{"Alone": 1, "Batched": 25} {
		t.Run(way, func(t *testing.T) {
			t.Parallel()

			var log testkit.Log
			in := setup(t).Inbox(t, ignoreTx, inbox.Config{MaxBatch: maxBatch, Logger: log.Logger(slog.LevelWarn)})
			_, err := in.StoreAll(t.Context(), inboxkit.DistinctKeys(20))
			require.NoError(t, err)
			require.Empty(t, log.Lines(unusedTxWarning))

			inboxkit.Works(t, in)

			testkit.Await(t, "the warning", func() bool { return log.Has(unusedTxWarning) })
		})
	}
}

// The runs of a schedule cause no warning, and the statements of its clock hide none.
func TestUnusedTx_Schedule(t *testing.T) {
	t.Parallel()

	b := setup(t)
	var log testkit.Log
	in := b.Inbox(t, ignoreTx, inbox.Config{Logger: log.Logger(slog.LevelWarn)})
	const period = 50 * time.Millisecond
	require.NoError(t, control.Of[control.Inbox](in).SetSchedule(func(after time.Time) time.Time { return after.Truncate(period).Add(period) }))
	msgs := inboxkit.DistinctKeys(20)
	inboxkit.ProcessAll(t, in, msgs[:19]...)

	stop := inboxkit.Works(t, in)
	testkit.Await(t, "a run", func() bool {
		return b.Count(t, `SELECT count(*) FROM processed_messages WHERE outcome = 1 AND message_text LIKE 'shipping@%'`) > 0
	})
	stop()
	require.Empty(t, log.Lines(unusedTxWarning))

	inboxkit.ProcessAll(t, in, msgs[19])
	require.Len(t, log.Lines(unusedTxWarning), 1)
}
