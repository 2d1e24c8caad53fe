package jobs_test

import (
	"context"
	"log/slog"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/inbox/inboxtest"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
	"github.com/semel-go/semel/jobs"
)

func TestMain(m *testing.M) { testkit.VerifyTestMain(m) }

type bill struct {
	Invoice string `json:"invoice"`
	Cents   int    `json:"cents"`
}

var billSpec = jobs.Spec[bill]{ID: func(b bill) string { return b.Invoice }}

// testBundle has a schema of its own, and the queue "bank" with the kind "charge".
type testBundle struct {
	*inboxkit.Bundle
	queue  *jobs.Queue
	charge jobs.Kind[bill]
}

func setup(t *testing.T) *testBundle {
	t.Helper()
	b := &testBundle{Bundle: inboxkit.Setup(t)}
	b.queue = b.newQueue(inbox.Config{})
	b.charge = jobs.Define(b.queue, "charge", billSpec)
	return b
}

// newQueue returns the queue "bank" without kinds, as another process would declare it.
func (b *testBundle) newQueue(cfg inbox.Config) *jobs.Queue {
	cfg.Schema, cfg.Logger = b.Schema, slog.New(slog.DiscardHandler)
	return jobs.NewQueue("bank", cfg)
}

// book is a handler whose effect has the job's id and the amount.
func book(ctx context.Context, tx pgx.Tx, b bill, msg *handler.Message) error {
	_, err := tx.Exec(ctx, `INSERT INTO effects (message_id) VALUES ($1 || '=' || $2::int)`, msg.ID, b.Cents)
	return err
}

func (b *testBundle) booked(t *testing.T) (effects []string) {
	t.Helper()
	require.NoError(t, b.Pool.QueryRow(t.Context(), `SELECT array_agg(message_id ORDER BY message_id) FROM effects`).Scan(&effects))
	return effects
}

func (b *testBundle) begin(t *testing.T, level pgx.TxIsoLevel) pgx.Tx {
	t.Helper()
	tx, err := b.Pool.BeginTx(t.Context(), pgx.TxOptions{IsoLevel: level})
	require.NoError(t, err)
	t.Cleanup(func() { _ = tx.Rollback(context.WithoutCancel(t.Context())) })
	return tx
}

// commit calls a method such as Add or Cancel in a transaction of its own, and returns its report.
func commit[T any](t *testing.T, b *testBundle, method func(context.Context, pgx.Tx, T) (bool, error), value T) bool {
	t.Helper()
	tx := b.begin(t, pgx.ReadCommitted)
	done, err := method(t.Context(), tx, value)
	require.NoError(t, err)
	require.NoError(t, tx.Commit(t.Context()))
	return done
}

func (b *testBundle) setTimer(t *testing.T, timer inbox.Timer) error {
	t.Helper()
	return pgx.BeginFunc(t.Context(), b.Pool, func(tx pgx.Tx) error { return inbox.NewTimers(b.Schema, "bank").Set(t.Context(), tx, timer) })
}

func (b *testBundle) drain(t *testing.T, consumers ...semel.Consumer) {
	t.Helper()
	inboxtest.Drain(t, &inboxtest.DB{Pool: b.Pool}, consumers...)
}

// works runs a consumer until stop is called, or the test ends.
func (b *testBundle) works(t *testing.T, c semel.Consumer) (stop func()) {
	t.Helper()
	in, err := inbox.New(b.Pool, c.Name, c.Handler, c.Config)
	require.NoError(t, err)
	return inboxkit.Works(t, in)
}

func (b *testBundle) makeDue(t *testing.T) {
	t.Helper()
	b.Exec(t, `UPDATE timers SET due_at = now()`)
}

// awaitBlocked waits until a statement of tx waits for a lock.
func (b *testBundle) awaitBlocked(t *testing.T, pid uint32) {
	t.Helper()
	testkit.Await(t, "a wait for a lock", func() bool { return b.Count(t, `SELECT cardinality(pg_blocking_pids($1))`, pid) > 0 })
}
