package inboxkit

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/tables/inboxstore"
	"github.com/semel-go/semel/internal/testhook"
	"github.com/semel-go/semel/internal/testkit"
)

// Pausable returns a started inbox that notices a pause at once.
func (b *Bundle) Pausable(t *testing.T, pool *pgxpool.Pool, h handler.Func, cfg inbox.Config) *inbox.Inbox {
	t.Helper()
	in := b.InboxOn(t, pool, "shipping", h, cfg)
	testhook.Of(in).ReadPauseEvery(10 * time.Millisecond)
	require.NoError(t, in.Ready(t.Context()))
	return in
}

// Pause pauses the consumer shipping, as an operator does.
func (b *Bundle) Pause(t *testing.T) {
	t.Helper()
	changed, err := inboxstore.New(b.Schema).Pause(t.Context(), b.Pool, "shipping", "ann", "bad deploy")
	require.NoError(t, err)
	require.True(t, changed)
}

// Resume ends the pause of [Bundle.Pause].
func (b *Bundle) Resume(t *testing.T) {
	t.Helper()
	changed, err := inboxstore.New(b.Schema).Resume(t.Context(), b.Pool, "shipping", "ben")
	require.NoError(t, err)
	require.True(t, changed)
}

// AwaitPausedBy waits until exactly these causes pause intake.
func AwaitPausedBy(t *testing.T, in *inbox.Inbox, causes ...string) {
	t.Helper()
	testkit.Await(t, fmt.Sprint("the pauses ", causes), func() bool { return slices.Equal(in.Stats().PausedBy, causes) })
}

// AwaitHeld waits until n messages are in the process, and none of them runs.
func AwaitHeld(t *testing.T, in *inbox.Inbox, n int) {
	t.Helper()
	testkit.Await(t, fmt.Sprint(n, " held messages"), func() bool {
		stats := in.Stats()
		return stats.Waiting == n && stats.Running == 0
	})
}
