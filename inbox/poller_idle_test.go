package inbox_test

import (
	"strings"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/services"
)

// Each idle consumer polled for messages and timers every second. With 200 tenants,
// planning those statements took a whole core of the database.
func TestWork_AtRestOnlyChecks(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	var polls, idleChecks atomic.Int32
	config := b.Pool.Config()
	config.ConnConfig.Tracer = pgtest.Tracer{AfterBatchQuery: func(s pgtest.Statement) {
		switch {
		case strings.Contains(s.SQL, "messages that have been ready longest"):
			polls.Add(1)
		case strings.Contains(s.SQL, "no message and no timer is due"):
			idleChecks.Add(1)
		}
	}}
	pool, err := pgxpool.NewWithConfig(t.Context(), config)
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	works(t, b.InboxOn(t, pool, "shipping", effect, inbox.Config{}))

	testkit.Await(t, "two idle checks", func() bool { return idleChecks.Load() >= 2 })
	require.EqualValues(t, 1, polls.Load())

	_, err = b.InboxOn(t, b.Pool, "shipping", effect, inbox.Config{}).Store(t.Context(), &handler.Message{ID: "of another process"})
	require.NoError(t, err)
	stored := idleChecks.Load()
	testkit.Await(t, "the message", func() bool { return b.InboxRows(t) == 0 })
	require.Less(t, idleChecks.Load()-stored, int32(20), "an idle check found it, and not the end of the rest")
}
