package pgtest

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"
)

// Overtake runs sql in a transaction, which commits when act waits for one of its locks.
// So act reads the rows before that change, and locks them after it.
func (db *DB) Overtake(tb testing.TB, sql string, act func()) {
	tb.Helper()
	ctx := context.WithoutCancel(tb.Context())
	tx, err := db.Pool.Begin(ctx)
	require.NoError(tb, err)
	defer func() { _ = tx.Rollback(ctx) }()
	_, err = tx.Exec(ctx, sql)
	require.NoError(tb, err)

	acted := make(chan struct{})
	committed := make(chan error, 1)
	go func() { committed <- errors.Join(awaitWaiter(ctx, tx, acted), tx.Commit(ctx)) }()
	defer func() {
		close(acted)
		require.NoError(tb, <-committed)
	}()
	act()
}

// awaitWaiter returns when another session waits for a lock of tx.
func awaitWaiter(ctx context.Context, tx pgx.Tx, acted <-chan struct{}) error {
	const isAwaited = `SELECT EXISTS (SELECT FROM pg_locks WHERE NOT granted AND pg_backend_pid() = ANY (pg_blocking_pids(pid)))`
	for {
		var waits bool
		err := tx.QueryRow(ctx, isAwaited).Scan(&waits)
		if err != nil || waits {
			return err
		}
		select {
		case <-acted:
			return errors.New("the action did not wait for the lock")
		case <-time.After(10 * time.Millisecond):
		}
	}
}
