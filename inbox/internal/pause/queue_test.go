package pause_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testhook"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/services"
)

// pauseDeadlines is a tracer for one goroutine. It notes the deadlines of the last read of the pause.
type pauseDeadlines struct {
	pgtest.Tracer
	acquire, wait, read time.Time
}

func (d *pauseDeadlines) see(s pgtest.Statement) {
	if strings.Contains(s.SQL, "paused_by") {
		d.wait, d.read = d.acquire, s.Deadline
	}
}

func (d *pauseDeadlines) TraceAcquireStart(ctx context.Context, _ *pgxpool.Pool, _ pgxpool.TraceAcquireStartData) context.Context {
	d.acquire, _ = ctx.Deadline()
	return ctx
}

func (*pauseDeadlines) TraceAcquireEnd(context.Context, *pgxpool.Pool, pgxpool.TraceAcquireEndData) {}

// Hundreds of consumers queue at one pool. A read of the pause had spent its time in
// that queue, so it was cancelled at once, and pgx closed the connection.
func TestPause_ReadHasItsOwnTimeout(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := inboxkit.SetupQuiet(t)
	var deadlines pauseDeadlines
	deadlines.BeforeQuery = deadlines.see
	config := b.Pool.Config()
	config.ConnConfig.Tracer = &deadlines
	pool, err := pgxpool.NewWithConfig(t.Context(), config)
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	in := b.InboxOn(t, pool, "shipping", inboxkit.Effect, inbox.Config{Activity: inbox.ActivityOff})
	testhook.Of(in).ReadPauseEvery(0)

	inboxkit.RequireOutcome(t, in, &handler.Message{ID: "evt_1"}, handler.Processed)

	require.True(t, deadlines.read.After(deadlines.wait), "read until %s, wait until %s", deadlines.read, deadlines.wait)
}
