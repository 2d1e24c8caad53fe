package inbox_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
)

// withinTx runs a decision inside an existing transaction.
type withinTx struct{ pgx.Tx }

func (d withinTx) BeginTx(ctx context.Context, _ pgx.TxOptions) (pgx.Tx, error) {
	return d.Begin(ctx)
}

// awaitKeyLockWaiter returns once a session waits for the lock of a key.
func (b *testBundle) awaitKeyLockWaiter(t *testing.T) {
	t.Helper()
	require.Eventually(t, func() bool {
		return b.count(t, `SELECT count(*) FROM pg_stat_activity WHERE application_name = $1 AND wait_event = 'advisory'`, b.Schema) > 0
	}, deadline, tick)
}

// A worker finds that its message was discarded. An operator reopens it before
// the worker removes the row. The worker must not remove the new row.
func TestReopen_WhileWorkerRemovesDiscardedRow(t *testing.T) {
	t.Parallel()

	b := setup(t)
	slow := &blocking{release: make(chan struct{})}
	var fixed atomic.Bool
	in := b.inbox(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		switch {
		case msg.ID == "slow":
			return slow.handle(ctx, tx, msg)
		case !fixed.Load():
			return handler.Permanent(errors.New("unknown account"))
		}
		return effect(ctx, tx, msg)
	}, inbox.Config{Ordering: inbox.Strict, Workers: 1})
	outcome, err := in.Process(t.Context(), keyed("evt_1", "k"))
	require.NoError(t, err)
	require.Equal(t, handler.Dead, outcome)
	fixed.Store(true)
	letter := b.letters(t)[0].ID
	store := inbox.NewStore(b.Schema)

	// The worker leases the message but has no free slot.
	_, err = in.Store(t.Context(), keyed("slow", "other"))
	require.NoError(t, err)
	works(t, in)
	require.Eventually(t, func() bool { return slow.running.Load() == 1 }, deadline, tick)
	require.NoError(t, store.Replay(t.Context(), b.Pool, letter, "ann"))
	require.Eventually(t, func() bool {
		return b.count(t, `SELECT count(*) FROM inbox_messages WHERE lease_owner IS NOT NULL`) == 2
	}, deadline, tick)
	require.NoError(t, store.Discard(t.Context(), b.Pool, letter, "ann"))

	// The worker finds the message discarded and waits for the key's lock.
	tx, err := b.Pool.BeginTx(t.Context(), pgx.TxOptions{IsoLevel: pgx.ReadCommitted})
	require.NoError(t, err)
	defer func() { _ = tx.Rollback(context.Background()) }()
	_, err = in.StoreTx(t.Context(), tx, keyed("evt_2", "k"))
	require.NoError(t, err)
	close(slow.release)
	b.awaitKeyLockWaiter(t)
	require.NoError(t, store.Reopen(t.Context(), withinTx{tx}, letter, "ben"))
	require.NoError(t, tx.Commit(t.Context()))

	require.Eventually(t, func() bool { return b.effects(t, "evt_1") == 1 && b.inboxRows(t) == 0 }, deadline, tick)
	require.Equal(t, 1, b.effects(t, "evt_2"))
	require.Equal(t, dlq.Resolved, b.letters(t)[0].State)
}

// An operator manually deleted the row of a pending replay. The dead letter
// still holds the message and can be replayed again.
func TestStore_ReplayAfterRowWasDeleted(t *testing.T) {
	t.Parallel()

	b := setup(t)
	var fixed atomic.Bool
	in := b.inbox(t, func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		if !fixed.Load() {
			return handler.Permanent(errors.New("unknown account"))
		}
		return effect(ctx, tx, msg)
	}, inbox.Config{})
	_, err := in.Process(t.Context(), message("evt_1"))
	require.NoError(t, err)
	fixed.Store(true)
	letter, store := b.letters(t)[0].ID, inbox.NewStore(b.Schema)
	require.NoError(t, store.Replay(t.Context(), b.Pool, letter, "ann"))
	require.NoError(t, store.Replay(t.Context(), b.Pool, letter, "ann"))
	b.exec(t, `DELETE FROM inbox_messages`)

	require.NoError(t, store.Replay(t.Context(), b.Pool, letter, "ben"))
	works(t, in)
	require.Eventually(t, func() bool { return b.letters(t)[0].State == dlq.Resolved }, deadline, tick)
	require.Equal(t, 1, b.effects(t, "evt_1"))
}
