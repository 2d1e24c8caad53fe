package inbox_test

import (
	"context"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
)

// lockTimeouts counts the statements that failed with a lock timeout.
type lockTimeouts struct{ atomic.Int64 }

func (*lockTimeouts) TraceQueryStart(ctx context.Context, _ *pgx.Conn, _ pgx.TraceQueryStartData) context.Context {
	return ctx
}

func (*lockTimeouts) TraceBatchStart(ctx context.Context, _ *pgx.Conn, _ pgx.TraceBatchStartData) context.Context {
	return ctx
}

func (*lockTimeouts) TraceBatchQuery(context.Context, *pgx.Conn, pgx.TraceBatchQueryData) {}

func (l *lockTimeouts) TraceBatchEnd(ctx context.Context, conn *pgx.Conn, data pgx.TraceBatchEndData) {
	l.TraceQueryEnd(ctx, conn, pgx.TraceQueryEndData{Err: data.Err})
}

func (l *lockTimeouts) TraceQueryEnd(_ context.Context, _ *pgx.Conn, data pgx.TraceQueryEndData) {
	if data.Err != nil && strings.Contains(data.Err.Error(), "55P03") {
		l.Add(1)
	}
}

func (b *testBundle) tracedPoolOfFour(t *testing.T) (*pgxpool.Pool, *lockTimeouts) {
	t.Helper()
	cfg, timeouts := b.Pool.Config(), &lockTimeouts{}
	cfg.MaxConns, cfg.ConnConfig.Tracer = 4, timeouts
	pool, err := pgxpool.NewWithConfig(t.Context(), cfg)
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	return pool, timeouts
}

// storeCopies starts 200 calls of Store. The returned function counts their outcomes.
func storeCopies(ctx context.Context, in *inbox.Inbox) func() map[handler.Outcome]int {
	var wg sync.WaitGroup
	outcomes := make([]handler.Outcome, 200)
	for i := range outcomes {
		wg.Go(func() { outcomes[i], _ = in.Store(ctx, keyed("evt_1", "a")) })
	}
	return func() map[handler.Outcome]int {
		wg.Wait()
		counts := map[handler.Outcome]int{}
		for _, o := range outcomes {
			counts[o]++
		}
		return counts
	}
}

// Case B15: 200 copies of a callback waited for the worker that handled the first, and
// occupied a pool of 4. A copy reads the committed record and waits for no lock.
func TestStore_CopiesDoNotWaitForTheWorker(t *testing.T) {
	t.Parallel()
	for _, ordering := range []inbox.Ordering{inbox.PerKey, inbox.Strict, inbox.ViaInbox} {
		t.Run(ordering.String(), func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			pool, timeouts := b.tracedPoolOfFour(t)
			held, release := context.WithCancel(t.Context())
			defer release()
			in := b.inboxOn(t, pool, "shipping", func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
				<-held.Done()
				return effect(ctx, tx, msg)
			}, inbox.Config{Ordering: ordering})
			_, err := in.Store(t.Context(), keyed("evt_1", "a"))
			require.NoError(t, err)
			works(t, in)
			require.Eventually(t, func() bool { return len(b.events.kinds(inbox.Claimed)) == 1 }, deadline, tick)

			counts := storeCopies(t.Context(), in)
			changed := keyed("evt_1", "a")
			changed.Payload = []byte(`{"id":2}`)
			outcome, err := in.Store(t.Context(), changed)
			require.NoError(t, err)
			require.Equal(t, handler.Mismatch, outcome)
			require.Equal(t, map[handler.Outcome]int{handler.Duplicate: 200}, counts())
			outcomes, err := in.StoreAll(t.Context(), []*handler.Message{keyed("evt_1", "a"), keyed("evt_2", "a"), changed})
			require.NoError(t, err)
			require.Equal(t, []handler.Outcome{handler.Duplicate, handler.Stored, handler.Mismatch}, outcomes)
			require.Zero(t, timeouts.Load())
			require.NoError(t, pgx.BeginTxFunc(t.Context(), pool, pgx.TxOptions{BeginQuery: "BEGIN; SET LOCAL lock_timeout = '1s'"}, func(tx pgx.Tx) error {
				outcome, err = in.StoreTx(t.Context(), tx, keyed("evt_1", "a"))
				return err
			}))
			require.Equal(t, handler.Duplicate, outcome)

			release()
			require.Eventually(t, func() bool { return b.inboxRows(t) == 0 }, deadline, tick)
			require.Equal(t, 1, b.effects(t, "evt_1"))
		})
	}
}

// Case B15: copies must wait while the first claim is uncommitted. They share one
// connection, and one of them is stored if that claim rolls back.
func TestStore_WaitingCopiesShareAConnection(t *testing.T) {
	t.Parallel()

	b := setup(t)
	pool, timeouts := b.tracedPoolOfFour(t)
	in := b.inboxOn(t, pool, "shipping", effect, inbox.Config{QuickDelay: 50 * time.Millisecond, QuickMaxDelay: time.Second})
	tx, err := b.Pool.Begin(t.Context())
	require.NoError(t, err)
	defer func() { _ = tx.Rollback(t.Context()) }()
	_, err = in.StoreTx(t.Context(), tx, keyed("evt_1", "a"))
	require.NoError(t, err)

	counts := storeCopies(t.Context(), in)
	require.Eventually(t, func() bool { return timeouts.Load() >= 2 }, deadline, tick)
	require.LessOrEqual(t, pool.Stat().AcquiredConns(), int32(1))
	outcome, err := in.Store(t.Context(), message("evt_2"))
	require.NoError(t, err)
	require.Equal(t, handler.Stored, outcome)

	require.NoError(t, tx.Rollback(t.Context()))
	require.Equal(t, map[handler.Outcome]int{handler.Stored: 1, handler.Duplicate: 199}, counts())
}
