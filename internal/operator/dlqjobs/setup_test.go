package dlqjobs_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/operator/dlqjobs"
	"github.com/semel-go/semel/internal/tables/audit"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/pgtest"
)

const deadline = time.Minute

var errRefused = handler.Permanent(errors.New("no such order"))

// testBundle is a consumer with strict ordering. Its handler fails with failure,
// unless the payload is "good". An effect is the id and the payload.
type testBundle struct {
	*pgtest.DB
	store   dlqjobs.Store
	in      *inbox.Inbox
	failure atomic.Pointer[error]
}

func setup(t *testing.T, codec handler.Codec) *testBundle {
	t.Helper()
	b := &testBundle{DB: pgtest.New(t)}
	b.store = dlqjobs.New(b.Schema)
	b.failure.Store(&errRefused)
	b.exec(t, `CREATE TABLE effects (n bigint GENERATED ALWAYS AS IDENTITY, effect text NOT NULL)`)
	var err error
	b.in, err = inbox.New(b.NewPool(t, 6), "shipping", func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		if failure := b.failure.Load(); failure != nil && string(msg.Payload) != "good" {
			return *failure
		}
		_, err := tx.Exec(ctx, `INSERT INTO effects (effect) VALUES ($1)`, msg.ID+" "+string(msg.Payload))
		return err
	}, inbox.Config{
		Schema: b.Schema, Ordering: inbox.Strict, Codec: codec, Logger: slog.New(slog.DiscardHandler),
		QuickDelay: time.Millisecond, QuickMaxDelay: 2 * time.Millisecond, Retry: inbox.Retry{Attempts: 8, Delay: 10 * time.Hour, MaxDelay: 10 * time.Hour},
	})
	require.NoError(t, err)
	return b
}

func (b *testBundle) exec(t *testing.T, sql string) {
	t.Helper()
	_, err := b.Pool.Exec(t.Context(), sql)
	require.NoError(t, err)
}

func (b *testBundle) send(t *testing.T, want handler.Outcome, id, key, payload string) {
	t.Helper()
	msg := &handler.Message{ID: id, Key: []byte(key), Payload: []byte(payload), Headers: handler.Headers{{Name: "h", Value: []byte("v")}}}
	outcome, err := b.in.Process(t.Context(), msg)
	require.NoError(t, err)
	require.Equal(t, want, outcome)
}

// kill makes dead letters of the messages m<from> to m<to>, and returns the effects of their replays.
func (b *testBundle) kill(t *testing.T, from, to int) (effects []string) {
	t.Helper()
	for n := from; n <= to; n++ {
		id := fmt.Sprint("m", n)
		b.send(t, handler.Dead, id, id, "bad")
		effects = append(effects, id+" bad")
	}
	return effects
}

// work runs the consumer until the test ends.
func (b *testBundle) work(t *testing.T) {
	var wg sync.WaitGroup
	wg.Go(func() { require.NoError(t, b.in.Work(t.Context())) })
	t.Cleanup(wg.Wait)
}

// effects waits until the inbox holds only parked messages, and returns the effects in their order.
func (b *testBundle) effects(t *testing.T) (effects []string) {
	t.Helper()
	testkit.Await(t, "an inbox without ready messages", func() (idle bool) {
		err := b.Pool.QueryRow(t.Context(), `SELECT NOT EXISTS (SELECT FROM inbox_messages WHERE ready_at IS NOT NULL),
			ARRAY(SELECT effect FROM effects ORDER BY n)`).Scan(&idle, &effects)
		return err == nil && idle
	})
	return effects
}

func (b *testBundle) selectAll(t *testing.T) dlqjobs.Selection {
	t.Helper()
	sel, err := b.store.Select(t.Context(), b.Pool, dlq.Filter{Consumer: "shipping"})
	require.NoError(t, err)
	return sel
}

func (b *testBundle) start(t *testing.T, cfg dlqjobs.Config) int64 {
	t.Helper()
	job, err := b.store.Start(t.Context(), b.Pool, b.selectAll(t), cfg)
	require.NoError(t, err)
	return job.ID
}

func (b *testBundle) drive(t *testing.T, id int64) dlqjobs.Job {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), deadline)
	defer cancel()
	job, err := b.store.Drive(ctx, b.Pool, id, nil)
	require.NoError(t, err)
	return job
}

// decisions returns "action letter operator" of each decision, oldest first.
func (b *testBundle) decisions(t *testing.T) (texts []string) {
	t.Helper()
	all, err := audit.NewStore(b.Schema).List(t.Context(), b.Pool, audit.Filter{Limit: 10_000})
	require.NoError(t, err)
	for _, d := range slices.Backward(all) {
		texts = append(texts, fmt.Sprint(d.Action, " ", d.LetterID, " ", d.By))
	}
	return texts
}

// awaitBlocked waits until another session waits for a lock of tx.
func (b *testBundle) awaitBlocked(t *testing.T, tx pgx.Tx) {
	t.Helper()
	testkit.Await(t, "a session that waits for the transaction", func() (blocked bool) {
		const sql = `SELECT EXISTS (SELECT FROM pg_locks WHERE NOT granted AND $1 = ANY (pg_blocking_pids(pid)))`
		return b.Pool.QueryRow(t.Context(), sql, int32(tx.Conn().PgConn().PID())).Scan(&blocked) == nil && blocked
	})
}
