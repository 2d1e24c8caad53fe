package activity

import (
	"context"
	"log/slog"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgtype"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/pgtest"
)

func TestMain(m *testing.M) { testkit.VerifyTestMain(m) }

const deadline = time.Minute

type testBundle struct {
	*pgtest.DB
	cfg Config
}

func setup(t *testing.T) *testBundle {
	t.Helper()
	db := pgtest.New(t)
	return &testBundle{DB: db, cfg: Config{
		Pool: db.Pool, Schema: db.Schema, Consumer: pgtype.Int4{Int32: 7, Valid: true},
		Retention: time.Hour, Logger: slog.New(slog.DiscardHandler),
	}}
}

// connect gives later recorders a pool with other settings.
func (b *testBundle) connect(t *testing.T, config *pgxpool.Config) {
	t.Helper()
	pool, err := pgxpool.NewWithConfig(t.Context(), config)
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	b.cfg.Pool = pool
}

// recorder returns a recorder whose timer fires after interval.
func (b *testBundle) recorder(interval time.Duration) *Recorder {
	r := New(b.cfg)
	r.interval = interval
	return r
}

func (b *testBundle) exec(t *testing.T, sql string, args ...any) {
	t.Helper()
	_, err := b.Pool.Exec(t.Context(), sql, args...)
	require.NoError(t, err)
}

func (b *testBundle) text(t *testing.T, sql string, args ...any) (text string) {
	t.Helper()
	require.NoError(t, b.Pool.QueryRow(t.Context(), `SELECT coalesce((`+sql+`)::text, '')`, args...).Scan(&text))
	return text
}

func (b *testBundle) await(t *testing.T, want, sql string) {
	t.Helper()
	for end := time.Now().Add(deadline); b.text(t, sql) != want; {
		require.True(t, time.Now().Before(end), "%s never returned %s", sql, want)
		<-time.After(5 * time.Millisecond)
	}
}

// totals is "(handled,duplicates,dead,failed,unrecorded)".
const totals = `SELECT (sum(handled), sum(duplicates), sum(dead), sum(failed), sum(unrecorded)) FROM activity_figures`

// lock blocks the writes to a table until unlock is called.
func (b *testBundle) lock(t *testing.T, table string) (unlock func()) {
	t.Helper()
	tx, err := b.Pool.Begin(t.Context())
	require.NoError(t, err)
	unlock = func() { _ = tx.Rollback(context.WithoutCancel(t.Context())) }
	t.Cleanup(unlock)
	_, err = tx.Exec(t.Context(), `LOCK TABLE `+table+` IN SHARE MODE`)
	require.NoError(t, err)
	return unlock
}

func subject(id string) Subject {
	return Subject{ID: [16]byte{1}, Attempt: 1, Message: &handler.Message{ID: id, Type: "order.paid", Key: []byte("order-1"), CorrelationID: "req-1"}}
}

func isIdle(r *Recorder) func() bool {
	return func() bool {
		r.mu.Lock()
		defer r.mu.Unlock()
		return r.next == nil
	}
}
