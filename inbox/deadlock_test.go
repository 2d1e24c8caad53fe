package inbox_test

import (
	"context"
	"database/sql"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/handler/sqltx"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
	"github.com/semel-go/semel/internal/testkit/services"
)

const (
	raiseDeadlock   = `DO $$ BEGIN RAISE deadlock_detected; END $$`
	deadlockWarning = "handler committed after a deadlock in a savepoint"
)

// Two handlers each ran two of GORM's transactions, on two rows in opposite order, and only logged
// their errors. As savepoints these kept their locks, so one of four updates was lost without a trace.
func TestHiddenDeadlock_OppositeOrder(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b, log := setup(t), &testkit.Log{}
	b.Exec(t, `INSERT INTO balances VALUES (2, 0)`)
	rowsOf := map[string][]int{"a": {1, 2}, "b": {2, 1}}
	var holdFirstRow, done sync.WaitGroup
	holdFirstRow.Add(len(rowsOf))
	in := b.Inbox(t, sqltx.Func(func(_ context.Context, tx *sql.Tx, msg *handler.Message) error {
		for i, id := range rowsOf[msg.ID] {
			_, _ = tx.Exec(`SAVEPOINT step`)
			if _, err := tx.Exec(`UPDATE balances SET amount = amount + 1 WHERE id = $1`, id); err != nil {
				_, _ = tx.Exec(`ROLLBACK TO step`)
			}
			if i == 0 {
				holdFirstRow.Done()
				holdFirstRow.Wait()
			}
		}
		return nil
	}), inbox.Config{Logger: log.Logger(slog.LevelWarn)})

	for id := range rowsOf {
		done.Go(func() { requireOutcome(t, in, message(id), handler.Processed) })
	}
	done.Wait()

	require.Equal(t, 3, b.Count(t, `SELECT sum(amount)::int FROM balances`))
	require.Len(t, log.Lines(deadlockWarning, "message_id"), 1)
}

// Each kind of statement can hide a deadlock in tx.Begin. A batch is undone, and its messages then warn alone.
func TestHiddenDeadlock_Statements(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name  string
		warns bool
		run   func(context.Context, pgx.Tx) error
	}{
		{name: "Exec", warns: true, run: func(ctx context.Context, tx pgx.Tx) error {
			_, err := tx.Exec(ctx, raiseDeadlock)
			return err
		}},
		{name: "Query", warns: true, run: func(ctx context.Context, tx pgx.Tx) error {
			rows, _ := tx.Query(ctx, raiseDeadlock)
			rows.Close()
			return rows.Err()
		}},
		{name: "QueryRow", warns: true, run: func(ctx context.Context, tx pgx.Tx) error { return tx.QueryRow(ctx, raiseDeadlock).Scan() }},
		{name: "SendBatch", warns: true, run: func(ctx context.Context, tx pgx.Tx) error {
			return tx.SendBatch(ctx, &pgx.Batch{QueuedQueries: []*pgx.QueuedQuery{{SQL: raiseDeadlock}}}).Close()
		}},
		{name: "OtherError", run: func(ctx context.Context, tx pgx.Tx) error { return tx.QueryRow(ctx, `SELECT 1/0`).Scan(nil) }},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			const messages = 10
			b, log := setup(t), &testkit.Log{}
			in := b.Inbox(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
				_ = pgx.BeginFunc(ctx, tx, func(savepoint pgx.Tx) error { return tt.run(ctx, savepoint) })
				return inboxkit.Effect(ctx, tx, msg)
			}, inbox.Config{Workers: 1, MaxBatch: messages, Logger: log.Logger(slog.LevelWarn)})

			inboxkit.ProcessAll(t, in, inboxkit.DistinctKeys(messages)...)

			require.Equal(t, messages, b.Count(t, `SELECT count(*) FROM effects`))
			require.Equal(t, tt.warns, log.Has(deadlockWarning))
			require.Less(t, len(log.Lines(deadlockWarning)), messages, "the warning is throttled")
		})
	}
}

// A handler that returns the deadlock runs again, and loses no write.
func TestHiddenDeadlock_ReturnedIsQuiet(t *testing.T) {
	t.Parallel()

	b, log := setup(t), &testkit.Log{}
	var ran atomic.Bool
	in := b.Inbox(t, func(ctx context.Context, tx pgx.Tx, _ *handler.Message) error {
		if ran.Swap(true) {
			return nil
		}
		return pgx.BeginFunc(ctx, tx, func(savepoint pgx.Tx) error { return savepoint.QueryRow(ctx, raiseDeadlock).Scan() })
	}, inbox.Config{Logger: log.Logger(slog.LevelWarn)})

	requireOutcome(t, in, message("a"), handler.Processed)

	require.False(t, log.Has(deadlockWarning))
}
