package inbox_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
)

// Case A16: a handler ignored the error of a statement that pgx never sent, and the
// message counted as processed. Such a handler has failed, unless it rolled back to
// a savepoint.
func TestHandlerTx_IgnoredError(t *testing.T) {
	t.Parallel()

	const write = `UPDATE balances SET amount = $1 RETURNING id`
	live, unencodable := t.Context(), make(chan int)
	ended, cancel := context.WithCancel(live)
	cancel()
	batch := func(arg any, callback func(pgx.Row) error) *pgx.Batch {
		b := &pgx.Batch{}
		if q := b.Queue(write, arg); callback != nil {
			q.QueryRow(callback)
		}
		return b
	}
	refuse := func(row pgx.Row) error { return errors.Join(row.Scan(nil), errors.New("not wanted")) }
	tests := []struct {
		name     string
		do       func(tx pgx.Tx)
		harmless bool
	}{
		{name: "Exec", do: func(tx pgx.Tx) { _, _ = tx.Exec(ended, write, 1) }},
		{name: "ExecArgument", do: func(tx pgx.Tx) { _, _ = tx.Exec(live, write, unencodable) }},
		{name: "Query", do: func(tx pgx.Tx) { rows, _ := tx.Query(ended, write, 1); rows.Close() }},
		{name: "QueryRow", do: func(tx pgx.Tx) { tx.QueryRow(ended, write, 1) }},
		{name: "QueryRowArgument", do: func(tx pgx.Tx) { _ = tx.QueryRow(live, write).Scan(nil) }},
		{name: "Batch", do: func(tx pgx.Tx) { _ = tx.SendBatch(ended, batch(1, nil)).Close() }},
		{name: "BatchArgument", do: func(tx pgx.Tx) { _ = tx.SendBatch(live, batch(unencodable, refuse)).Close() }},
		{name: "Copy", do: func(tx pgx.Tx) {
			_, _ = tx.CopyFrom(ended, pgx.Identifier{"balances"}, []string{"id"}, pgx.CopyFromRows(nil))
		}},
		{name: "ConnectionBusy", do: func(tx pgx.Tx) {
			rows, _ := tx.Query(live, `SELECT 1`)
			defer rows.Close()
			_, _ = tx.Exec(live, `DELETE FROM balances`)
		}},
		{name: "ReleasedSavepoint", do: func(tx pgx.Tx) {
			_ = pgx.BeginFunc(live, tx, func(tx pgx.Tx) error { _, _ = tx.Exec(ended, write, 1); return nil })
		}},
		{name: "RollbackNotSent", do: func(tx pgx.Tx) { nested, _ := tx.Begin(live); _ = nested.Rollback(ended) }},
		{name: "RolledBackSavepoint", harmless: true, do: func(tx pgx.Tx) {
			_ = pgx.BeginFunc(live, tx, func(tx pgx.Tx) error { _, err := tx.Exec(ended, write, 1); return err })
		}},
		{name: "RolledBackSQLSavepoint", harmless: true, do: func(tx pgx.Tx) {
			_, _ = tx.Exec(live, `SAVEPOINT s`)
			_, _ = tx.Exec(ended, write, 1)
			_, _ = tx.Exec(live, `ROLLBACK TO s`)
		}},
		{name: "NoRows", harmless: true, do: func(tx pgx.Tx) { _ = tx.QueryRow(live, `SELECT 1 WHERE false`).Scan(nil) }},
		{name: "ScanOfNull", harmless: true, do: func(tx pgx.Tx) { _ = tx.QueryRow(live, `SELECT NULL::int`).Scan(new(int)) }},
		{name: "BatchCallback", harmless: true, do: func(tx pgx.Tx) { _ = tx.SendBatch(live, batch(1, refuse)).Close() }},
	}
	b := setup(t)
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			in := b.inbox(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
				err := effect(ctx, tx, msg)
				tt.do(tx)
				return err
			}, inbox.Config{})

			if tt.harmless {
				requireOutcome(t, in, message(tt.name), handler.Processed)
				return
			}
			requireOutcome(t, in, message(tt.name), handler.Dead)
			require.Zero(t, b.effects(t, tt.name))
		})
	}
}

// Case A16: a handler returned nil after its context had ended, without its
// last write. After a timeout the attempt fails; after the caller cancels, the
// message must be redelivered.
func TestHandlerTx_NilAfterTheContextEnded(t *testing.T) {
	t.Parallel()

	late := func(ctx context.Context, _ pgx.Tx, _ *handler.Message) error {
		<-ctx.Done()
		return nil
	}
	b := setup(t)
	requireOutcome(t, b.inbox(t, late, inbox.Config{HandlerTimeout: 200 * time.Millisecond}), message("evt_1"), handler.Dead)
	b.onlyLetter(t, "returned nil after its context ended")
	requireOutcome(t, b.inbox(t, handler.Timeout(time.Millisecond)(late), inbox.Config{}), message("evt_2"), handler.Dead)
	prepare := func(ctx context.Context, msg *handler.Message) error { return late(ctx, nil, msg) }
	requireOutcome(t, b.inbox(t, effect, inbox.Config{HandlerTimeout: 200 * time.Millisecond, Prepare: prepare}), message("prepared"), handler.Dead)

	ctx, leave := context.WithCancel(t.Context())
	defer leave()
	in := b.inbox(t, func(context.Context, pgx.Tx, *handler.Message) error { leave(); return nil }, inbox.Config{})
	_, err := in.Process(ctx, message("evt_3"))
	require.ErrorIs(t, err, context.Canceled)
	require.Zero(t, in.Stats().FailedAttempts)
	requireOutcome(t, b.inbox(t, effect, inbox.Config{}), message("evt_3"), handler.Processed)
}

// Case B7: in the mode simple_protocol, pgx reports an unsent batch with an untyped error.
// A handler that ignores this error has failed, as in the other modes.
func TestHandlerTx_UnsentBatchInTextModes(t *testing.T) {
	t.Parallel()

	b := setup(t)
	for _, mode := range []pgx.QueryExecMode{pgx.QueryExecModeExec, pgx.QueryExecModeSimpleProtocol} {
		config := b.Pool.Config()
		config.ConnConfig.DefaultQueryExecMode = mode
		pool, err := pgxpool.NewWithConfig(t.Context(), config)
		require.NoError(t, err)
		t.Cleanup(pool.Close)
		in := b.inboxOn(t, pool, "batches", func(ctx context.Context, tx pgx.Tx, _ *handler.Message) error {
			batch := &pgx.Batch{}
			batch.Queue(`SELECT $1`, make(chan int)).Query(func(pgx.Rows) error { return nil })
			_ = tx.SendBatch(ctx, batch).Close()
			return nil
		}, inbox.Config{})

		requireOutcome(t, in, message(mode.String()), handler.Dead)
	}
}
