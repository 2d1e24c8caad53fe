package dedup_test

import (
	"math/rand/v2"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/postgres/sqlstate"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
)

// Handlers of one entity run serially across processes. An older version that
// waited for a newer one sees its commit or rollback.
func TestVersionGuard_WaitsForTheFirst(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for _, tt := range []struct {
		name   string
		commit bool
		want   handler.Outcome
	}{
		{name: "Commits", commit: true, want: handler.Superseded},
		{name: "RollsBack", want: handler.Processed},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setupGuard(t)
			h := b.store.VersionGuard(dedup.GuardConfig{Kind: dedup.OneKind})(recordRun)
			first, err := b.Pool.Begin(t.Context())
			require.NoError(t, err)
			newer := order("1", 2)
			require.NoError(t, h(handler.WithCause(t.Context(), &handler.Cause{Consumer: "shipping", Message: newer}), first, newer))

			second, err := b.Pool.Begin(t.Context())
			require.NoError(t, err)
			pid := second.Conn().PgConn().PID()
			older := order("1", 1)
			cause := &handler.Cause{Consumer: "shipping", Message: older}
			done := make(chan error, 1)
			go func() { done <- h(handler.WithCause(t.Context(), cause), second, older) }()
			testkit.Await(t, "the second transaction's wait for the lock", func() bool {
				var waits bool
				require.NoError(t, b.Pool.QueryRow(t.Context(), `SELECT coalesce(wait_event_type = 'Lock', false) FROM pg_stat_activity WHERE pid = $1`, pid).Scan(&waits))
				return waits
			})
			if tt.commit {
				require.NoError(t, first.Commit(t.Context()))
			} else {
				require.NoError(t, first.Rollback(t.Context()))
			}
			require.NoError(t, <-done)
			require.NoError(t, second.Commit(t.Context()))
			require.Equal(t, tt.want, cause.Outcome())
		})
	}
}

// A lock timeout on the entity spends no attempt. Any other statement error is
// marked as an outage.
func TestVersionGuard_Errors(t *testing.T) {
	t.Parallel()

	b := setupGuard(t)
	h := b.store.VersionGuard(dedup.GuardConfig{Kind: dedup.OneKind})(recordRun)
	b.requireOutcome(t, h, 1, handler.Processed)
	first, err := b.Pool.Begin(t.Context())
	require.NoError(t, err)
	_, err = first.Exec(t.Context(), `SELECT FROM key_versions FOR UPDATE`)
	require.NoError(t, err)

	second, err := b.Pool.Begin(t.Context())
	require.NoError(t, err)
	_, err = second.Exec(t.Context(), `SET LOCAL lock_timeout = '10ms'`)
	require.NoError(t, err)
	msg := order("1", 2)
	ctx := handler.WithCause(t.Context(), &handler.Cause{Consumer: "shipping", Message: msg})
	err = h(ctx, second, msg)
	require.True(t, handler.IsInFlight(err), "%v", err)

	err = h(ctx, second, msg) // the transaction is aborted
	require.True(t, sqlstate.IsMarkedOutage(err), "%v", err)
	require.NoError(t, second.Rollback(t.Context()))
	require.NoError(t, first.Rollback(t.Context()))
}

// Workers handle all versions of two entities concurrently, in random order. No
// version runs after a newer one, and the highest is recorded.
func TestVersionGuard_ManyAtOnce(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	const versions, workers = 60, 12
	b := setupGuard(t)
	other := &guardBundle{DB: b.DB, store: b.store}
	h := b.store.VersionGuard(dedup.GuardConfig{Kind: dedup.OneKind, CountGaps: true})(recordRun)
	messages := make(chan *handler.Message, 2*versions)
	for _, i := range rand.Perm(2 * versions) {
		messages <- order([]string{"1", "2"}[i%2], int64(i/2)+1)
	}
	close(messages)
	var wg sync.WaitGroup
	for i := range workers {
		pool := []*guardBundle{b, other}[i%2]
		wg.Go(func() {
			for msg := range messages {
				if _, err := pool.handle(t.Context(), h, "shipping", msg, false); err != nil {
					t.Error(err)
				}
			}
		})
	}
	wg.Wait()

	var back, highest int
	require.NoError(t, b.Pool.QueryRow(t.Context(), `SELECT count(*) FILTER (WHERE version < before), max(version)
		FROM (SELECT version, lag(version) OVER (PARTITION BY key ORDER BY n) AS before FROM ran) AS r`).Scan(&back, &highest))
	require.Zero(t, back, "older versions ran after newer ones")
	require.Equal(t, versions, highest)
	require.EqualValues(t, versions, b.entity(t).Version)
	var lowest int64 // versions below the first handled one are not gaps
	require.NoError(t, b.Pool.QueryRow(t.Context(), `SELECT known_from FROM key_versions WHERE key = '1'`).Scan(&lowest))
	require.Zero(t, b.entity(t).Gaps, "every version came, first seen %d", lowest+1)
}

// Above READ COMMITTED, a concurrent update causes a serialization failure,
// which the engine retries.
func TestVersionGuard_RepeatableRead(t *testing.T) {
	t.Parallel()

	b := setupGuard(t)
	h := b.store.VersionGuard(dedup.GuardConfig{Kind: dedup.OneKind})(recordRun)
	b.requireOutcome(t, h, 1, handler.Processed)
	tx, err := b.Pool.BeginTx(t.Context(), pgx.TxOptions{IsoLevel: pgx.RepeatableRead})
	require.NoError(t, err)
	_, err = tx.Exec(t.Context(), `SELECT 1`)
	require.NoError(t, err)
	b.requireOutcome(t, h, 3, handler.Processed)
	msg := order("1", 2)
	err = h(handler.WithCause(t.Context(), &handler.Cause{Consumer: "shipping", Message: msg}), tx, msg)
	require.NoError(t, tx.Rollback(t.Context()))
	require.ErrorContains(t, err, "40001")
}
