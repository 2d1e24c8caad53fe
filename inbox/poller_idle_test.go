package inbox_test

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
)

// pollCounter is a tracer that counts a worker's polls and idle checks.
type pollCounter struct{ polls, idleChecks atomic.Int32 }

func (c *pollCounter) TraceBatchQuery(_ context.Context, _ *pgx.Conn, data pgx.TraceBatchQueryData) {
	switch {
	case strings.Contains(data.SQL, "Leases the longest ready messages"):
		c.polls.Add(1)
	case strings.Contains(data.SQL, "no message and no timer is due"):
		c.idleChecks.Add(1)
	}
}

func (*pollCounter) TraceBatchStart(ctx context.Context, _ *pgx.Conn, _ pgx.TraceBatchStartData) context.Context {
	return ctx
}

func (*pollCounter) TraceQueryStart(ctx context.Context, _ *pgx.Conn, _ pgx.TraceQueryStartData) context.Context {
	return ctx
}

func (*pollCounter) TraceBatchEnd(context.Context, *pgx.Conn, pgx.TraceBatchEndData) {}

func (*pollCounter) TraceQueryEnd(context.Context, *pgx.Conn, pgx.TraceQueryEndData) {}

// Each idle consumer polled for messages and timers every second. With 200 tenants,
// planning those statements took a whole core of the database.
func TestWork_AtRestOnlyChecks(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	var counter pollCounter
	config := b.Pool.Config()
	config.ConnConfig.Tracer = &counter
	pool, err := pgxpool.NewWithConfig(t.Context(), config)
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	works(t, b.InboxOn(t, pool, "shipping", effect, inbox.Config{}))

	testkit.Await(t, "two idle checks", func() bool { return counter.idleChecks.Load() >= 2 })
	require.EqualValues(t, 1, counter.polls.Load())

	_, err = b.InboxOn(t, b.Pool, "shipping", effect, inbox.Config{}).Store(t.Context(), &handler.Message{ID: "of another process"})
	require.NoError(t, err)
	stored := counter.idleChecks.Load()
	testkit.Await(t, "the message", func() bool { return b.InboxRows(t) == 0 })
	require.Less(t, counter.idleChecks.Load()-stored, int32(20), "an idle check found it, and not the end of the rest")
}
