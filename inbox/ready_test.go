package inbox_test

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/schema"
)

func TestReady_RunsTheStartChecks(t *testing.T) {
	t.Parallel()

	in, err := inbox.New(setup(t).Pool, "orders", handler.Skip, inbox.Config{Schema: "never_migrated"})
	require.NoError(t, err)

	require.ErrorIs(t, in.Ready(t.Context()), schema.ErrOutdated)
}

// The database answers reads. A failed Store reveals that it refuses writes, and Ready must not wait for its next probe.
func TestReady_FollowsAnOutageOfWrites(t *testing.T) {
	t.Parallel()

	b := setup(t)
	in := b.Inbox(t, handler.Skip, inbox.Config{})
	require.NoError(t, in.Ready(t.Context()))
	b.Exec(t, `ALTER TABLE inbox_messages RENAME TO elsewhere`)
	_, err := in.Store(t.Context(), message("1"))
	require.ErrorIs(t, err, inbox.ErrOutage)

	require.ErrorIs(t, in.Ready(t.Context()), inbox.ErrOutage)

	b.Exec(t, `ALTER TABLE elsewhere RENAME TO inbox_messages`)
	require.NoError(t, in.Ready(t.Context()))
}

func TestReady_RarelyWrites(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	var batches atomic.Int64 // of the statements of Ready, only the probe is a batch
	config := b.Pool.Config()
	config.ConnConfig.Tracer = pgtest.Tracer{BeforeBatch: func([]pgtest.Statement) { batches.Add(1) }}
	pool, err := pgxpool.NewWithConfig(t.Context(), config)
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	in := b.InboxOn(t, pool, "orders", handler.Skip, inbox.Config{Activity: inbox.ActivityOff})
	began := time.Now()
	require.NoError(t, in.Ready(t.Context()))
	batches.Store(0)

	for range 30 {
		require.NoError(t, in.Ready(t.Context()))
	}

	require.LessOrEqual(t, batches.Load(), int64(time.Since(began)/(10*time.Second)), "probes")
}
