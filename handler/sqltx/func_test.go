package sqltx_test

import (
	"context"
	"database/sql"
	"errors"
	"log/slog"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/stdlib"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/handler/sqltx"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/outbox"
)

const insertEffect = `INSERT INTO effects (id) VALUES ($1)`

type testBundle struct {
	t      *testing.T
	db     *pgtest.DB
	config inbox.Config
}

func setup(t *testing.T) *testBundle {
	t.Helper()
	db := pgtest.New(t)
	_, err := db.Pool.Exec(t.Context(), `CREATE TABLE effects (id text, tx xid8 DEFAULT pg_current_xact_id())`)
	require.NoError(t, err)
	return &testBundle{t: t, db: db, config: inbox.Config{
		Schema: db.Schema, Workers: 1, Retry: inbox.Retry{Attempts: 1}, Logger: slog.New(slog.DiscardHandler),
	}}
}

// writeThen returns a handler that writes a row and an event, then calls next.
func (b *testBundle) writeThen(next func(*sql.Tx, *handler.Message) error) handler.Func {
	events := outbox.NewWriter(b.db.Schema)
	return sqltx.Func(func(ctx context.Context, tx *sql.Tx, msg *handler.Message) error {
		_, err := tx.ExecContext(ctx, insertEffect, msg.ID)
		return errors.Join(err, events.WriteSQL(ctx, tx, outbox.Event{AggregateType: "a", AggregateID: msg.ID, Type: "done"}), next(tx, msg))
	})
}

func (b *testBundle) process(h handler.Func, messages int) {
	b.t.Helper()
	in, err := inbox.New(b.db.Pool, "test", h, b.config)
	require.NoError(b.t, err)
	msgs := make([]*handler.Message, messages)
	for i := range msgs {
		msgs[i] = &handler.Message{ID: "m" + strconv.Itoa(i)}
	}
	_, err = in.ProcessBatch(b.t.Context(), msgs)
	require.NoError(b.t, err)
}

// requireState checks the number of rows and events, and the error of the dead letter, if any.
func (b *testBundle) requireState(effects int, failure string) {
	b.t.Helper()
	var rows, events int
	var letters string
	require.NoError(b.t, b.db.Pool.QueryRow(b.t.Context(), `SELECT (SELECT count(*) FROM effects),
		(SELECT count(*) FROM outbox), coalesce((SELECT errors::text FROM dead_letters), '')`).Scan(&rows, &events, &letters))
	require.Contains(b.t, letters, failure)
	require.Equal(b.t, failure == "", letters == "", letters)
	require.Equal(b.t, []int{effects, effects}, []int{rows, events})
}

// Each handler ignores its errors and returns nil.
//
//nolint:errcheck // that is the subject of the test
func TestFunc_IgnoredErrors(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	const unsent, refused = "was not sent", "do not call or defer"
	tests := []struct {
		name    string
		effects int
		failure string
		run     func(*sql.Tx)
	}{
		{"None", 1, "", func(*sql.Tx) {}},
		{"NoRows", 1, "", func(tx *sql.Tx) { tx.QueryRow(`SELECT WHERE false`).Scan() }},
		{"OpenRows", 1, "", func(tx *sql.Tx) { tx.Query(`SELECT generate_series(1, 5000)`) }},
		{"OpenRowsThatFail", 0, "in it failed", func(tx *sql.Tx) { tx.Query(`SELECT 1 / (3 - generate_series(1, 5))`) }},
		{"Panic", 0, "broken", func(tx *sql.Tx) { tx.Query(`SELECT 1`); panic("broken") }},
		{"ServerError", 0, "in it failed", func(tx *sql.Tx) { tx.Exec(`SELECT 1/0`) }},
		{"ExecArgument", 0, unsent, func(tx *sql.Tx) { tx.Exec(insertEffect, failingValuer{}) }},
		{"QueryArgument", 0, unsent, func(tx *sql.Tx) { tx.QueryRow(insertEffect, failingValuer{}) }},
		{"ArgumentCount", 0, unsent, func(tx *sql.Tx) { stmt, _ := tx.Prepare(insertEffect); stmt.Exec("a", "b") }},
		{"ExecWhileBusy", 0, "rows", func(tx *sql.Tx) { tx.Query(`SELECT 1`); tx.Exec(insertEffect, "a") }},
		{"QueryWhileBusy", 0, "rows", func(tx *sql.Tx) { tx.Query(`SELECT 1`); tx.Query(`SELECT 1`) }},
		{"PrepareWhileBusy", 0, unsent, func(tx *sql.Tx) { tx.Query(`SELECT 1`); tx.Prepare(insertEffect) }},
		{"Savepoint", 1, "", func(tx *sql.Tx) {
			tx.Exec(`SAVEPOINT a`)
			tx.Exec(insertEffect, failingValuer{})
			tx.Exec(`ROLLBACK TO a`)
		}},
		{"Commit", 0, refused, func(tx *sql.Tx) { tx.Commit() }},
		{"Rollback", 0, refused, func(tx *sql.Tx) { tx.Rollback() }},
		{"CommitInSQL", 1, "with COMMIT", func(tx *sql.Tx) { tx.Exec(`COMMIT`); tx.Exec(insertEffect, "a") }},
		{"AnotherTransaction", 0, "began another", func(tx *sql.Tx) { tx.Exec(`ROLLBACK; BEGIN`); tx.Exec(insertEffect, "a") }},
		{"EndedContextIsNotDetected", 1, "", func(tx *sql.Tx) { // a documented limit
			ctx, cancel := context.WithCancel(context.Background())
			cancel()
			tx.ExecContext(ctx, insertEffect, "a")
		}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			b := setup(t)

			b.process(b.writeThen(func(tx *sql.Tx, _ *handler.Message) error { tt.run(tx); return nil }), 1)

			b.requireState(tt.effects, tt.failure)
		})
	}
}

func TestFunc_ErrorAfterCommit(t *testing.T) {
	t.Parallel()

	returning := func(err error) error {
		return sqltx.Func(func(_ context.Context, tx *sql.Tx, _ *handler.Message) error {
			require.ErrorIs(t, tx.Commit(), sqltx.ErrEngineOwnsTx)
			return err
		})(t.Context(), nil, nil)
	}

	require.ErrorIs(t, returning(sql.ErrTxDone), sqltx.ErrEngineOwnsTx)
	require.Same(t, sql.ErrNoRows, returning(sql.ErrNoRows))
}

// The transaction is still open after the handler, for middleware or the rest of a batch.
func TestFunc_UseAfterReturn(t *testing.T) {
	t.Parallel()
	b := setup(t)

	var kept *sql.Tx
	var rows *sql.Rows
	inner := b.writeThen(func(tx *sql.Tx, _ *handler.Message) (err error) {
		kept = tx
		if rows, err = tx.Query(`VALUES ('a'), ('b')`); err != nil {
			return err
		}
		rows.Next()
		return rows.Scan(new(sql.RawBytes)) // database/sql cannot close these rows in the background
	})
	var late error
	var more bool
	b.process(func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		err := inner(ctx, tx, msg)
		more = rows.Next()
		_, late = kept.Exec(insertEffect, "late")
		return err
	}, 1)

	require.False(t, more)
	require.Error(t, rows.Err())
	require.ErrorIs(t, late, sql.ErrTxDone)
	b.requireState(1, "")
}

// A handler passes a statement of the service's *sql.DB to Tx.Stmt, as a cache of
// statements does. The error names the remedy, and the handler's own statements work.
func TestFunc_StatementOfTheService(t *testing.T) {
	t.Parallel()
	b := setup(t)
	service := stdlib.OpenDBFromPool(b.db.Pool)
	defer func() { require.NoError(t, service.Close()) }()
	foreign, err := service.PrepareContext(t.Context(), `SELECT 1`)
	require.NoError(t, err)
	defer func() { require.NoError(t, foreign.Close()) }()

	b.process(b.writeThen(func(tx *sql.Tx, msg *handler.Message) (err error) {
		stmt := foreign
		if msg.ID == "m1" {
			stmt, err = tx.Prepare(`SELECT 1`)
		}
		if err == nil {
			_, err = tx.Stmt(stmt).Exec()
		}
		return err
	}), 2)

	b.requireState(1, "run the query without Tx.Stmt")
	_, err = foreign.ExecContext(t.Context())
	require.NoError(t, err)
}

func TestFunc_ExecUsesTheHandlersContext(t *testing.T) {
	t.Parallel()
	tx, err := pgtest.New(t).Pool.Begin(t.Context())
	require.NoError(t, err)
	defer func() { require.NoError(t, tx.Rollback(t.Context())) }()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()

	err = sqltx.Func(func(_ context.Context, tx *sql.Tx, _ *handler.Message) error {
		_, err := tx.Exec(`SELECT 1`)
		return err
	})(ctx, tx, nil)

	require.ErrorIs(t, err, context.Canceled)
}

func TestFunc_Abandoned(t *testing.T) {
	t.Parallel()
	services.Slow(t)
	b := setup(t)
	b.config.HandlerTimeout, b.config.WatchdogGrace = testkit.ShortTimeout, 100*time.Millisecond

	var stuck sync.WaitGroup
	stuck.Add(1)
	late := make(chan error)
	b.process(b.writeThen(func(tx *sql.Tx, _ *handler.Message) error {
		stuck.Wait()
		_, err := tx.ExecContext(t.Context(), `COMMIT`)
		late <- err
		return nil
	}), 1)
	stuck.Done()

	require.Error(t, <-late)
	b.requireState(0, inbox.ErrHandlerTimeout.Error())
}

func TestFunc_Batch(t *testing.T) {
	t.Parallel()
	b := setup(t)
	b.config.MaxBatch = 5

	b.process(b.writeThen(func(tx *sql.Tx, msg *handler.Message) error {
		if msg.ID == "m17" {
			_ = tx.Commit()
		}
		_, _ = tx.Query(`SELECT 1`) // open rows must not disturb the next handler
		return nil
	}), 20)

	b.requireState(19, sqltx.ErrEngineOwnsTx.Error())
	var transactions int
	require.NoError(t, b.db.Pool.QueryRow(t.Context(), `SELECT count(DISTINCT tx) FROM effects`).Scan(&transactions))
	require.Less(t, transactions, 19)
}

func TestFunc_NilHandler(t *testing.T) {
	t.Parallel()

	require.Panics(t, func() { sqltx.Func(nil) })
	require.Panics(t, func() { sqltx.JSON[int](nil) })
}
