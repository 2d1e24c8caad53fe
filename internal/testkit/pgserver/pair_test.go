package pgserver_test

import (
	"context"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/pgserver"
	"github.com/semel-go/semel/internal/testkit/services"
)

// insert commits a row in the background.
func insert(url, name string) <-chan error {
	ended := make(chan error, 1)
	go func() {
		ctx := context.Background()
		conn, err := pgx.Connect(ctx, url)
		if err == nil {
			_, err = conn.Exec(ctx, `INSERT INTO names VALUES ($1)`, name)
			_ = conn.Close(ctx)
		}
		ended <- err
	}()
	return ended
}

func TestPair(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	pair := pgserver.StartPair(t, pgserver.PairConfig{})
	pair.Primary.Exec(t, `CREATE TABLE names (name text)`)
	names := func() []string {
		return pgserver.Query[[]string](t, pair.Primary, `SELECT array_agg(name ORDER BY name) FROM names`)
	}
	require.NoError(t, <-insert(pair.URL(), "a"))

	// A failover removes the commits whose wait was interrupted.
	pair.Standby.Stop()
	cancelled := insert(pair.URL(), "cancelled")
	pair.Primary.AwaitWaiting(t, 1)
	require.Equal(t, 1, pair.Primary.CancelWaiting(t))
	require.NoError(t, <-cancelled)
	terminated := insert(pair.URL(), "terminated")
	pair.Primary.AwaitWaiting(t, 1)
	require.Equal(t, 1, pair.Primary.TerminateWaiting(t))
	require.Error(t, <-terminated)
	pair.Primary.Await(t, `SELECT count(*) = 3 FROM names`)
	pair.Failover(t)
	require.NoError(t, <-insert(pair.URL(), "b"))
	require.Equal(t, []string{"a", "b"}, names())

	// A frozen standby holds a commit back until it is thawed.
	pair.RenewStandby(t)
	pair.SetSynchronous(t, true)
	require.NoError(t, pair.Standby.Freeze())
	held := insert(pair.Primary.URL(), "c")
	pair.Primary.AwaitWaiting(t, 1)
	pair.Standby.Thaw()
	require.NoError(t, <-held)

	// After a switchover, the old primary follows the new one.
	pair.Primary.Stop()
	pair.Promote(t)
	pair.Follow(t)
	require.NoError(t, <-insert(pair.URL(), "d"))
	pair.AwaitReplay(t)
	require.Equal(t, 4, pgserver.Query[int](t, pair.Standby, `SELECT count(*) FROM names`))

	// A killed server starts again.
	require.NoError(t, pair.Primary.Kill())
	require.NoError(t, pair.Primary.Start(t.Context()))
	require.Equal(t, []string{"a", "b", "c", "d"}, names())
}
