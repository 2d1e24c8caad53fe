package inbox_test

import (
	"context"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
)

// The engine limits its own statements with a deadline on the socket. Neither
// the handler nor the next user of the connection inherits that deadline.
func TestTimebox_DeadlineDoesNotLeak(t *testing.T) {
	t.Parallel()

	b := setup(t)
	pool := watchedPool(t, b.Pool)
	var socket *watchedSocket
	var limitedInHandler bool
	in := b.inboxOn(t, pool, "shipping", func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		socket = watchedSocketOf(tx)
		limitedInHandler = socket.limited.Load()
		return effect(ctx, tx, msg)
	}, inbox.Config{})

	for _, want := range []handler.Outcome{handler.Processed, handler.Duplicate} {
		outcome, err := in.Process(t.Context(), message("evt_1"))
		require.NoError(t, err)
		require.Equal(t, want, outcome)
		require.Positive(t, socket.limitedWrites.Swap(0), "the engine set no deadline")
		require.False(t, limitedInHandler, "the handler ran under the engine's deadline")
		require.False(t, socket.limited.Load(), "the connection returned to the pool with a deadline")
	}
	require.Equal(t, int64(1), pool.Stat().NewConnsCount(), "no connection was broken")
}

// If the server does not answer a COMMIT, a deadline ends the wait. The message
// spends no attempt and takes effect once.
func TestTimebox_UnansweredCommit(t *testing.T) {
	t.Parallel()

	b := setup(t)
	proxy, pool := b.through(t, "")
	var socket *watchedSocket
	in := b.inboxOn(t, watchedPool(t, pool), "shipping", func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		if err := effect(ctx, tx, msg); err != nil || socket != nil {
			return err
		}
		socket = watchedSocketOf(tx)
		socket.loseNext.Store(true)
		proxy.Refuse(true)
		return nil
	}, inbox.Config{})

	_, err := in.Process(t.Context(), message("evt_1"))
	require.ErrorIs(t, err, inbox.ErrOutage)
	require.True(t, socket.lostWasLimited.Load(), "the COMMIT had no deadline")

	proxy.Refuse(false)
	require.Eventually(t, func() bool {
		_, err := in.Process(t.Context(), message("evt_1"))
		return err == nil
	}, deadline, tick)
	require.Equal(t, 1, b.effects(t, "evt_1"))
	require.Zero(t, in.Stats().FailedAttempts)
	require.Empty(t, b.letters(t))
}

// watchedSocket lets a test observe and expire deadlines without waiting for them.
type watchedSocket struct {
	net.Conn
	limited        atomic.Bool  // a deadline is set
	limitedWrites  atomic.Int32 // writes under a deadline
	loseNext       atomic.Bool  // drop the next write, and let its answer time out at once
	lostWasLimited atomic.Bool  // the dropped write had a deadline
}

// watchedPool returns a pool of one watched connection, configured like base.
func watchedPool(t *testing.T, base *pgxpool.Pool) *pgxpool.Pool {
	t.Helper()
	config := base.Config()
	config.MaxConns = 1
	config.ConnConfig.AfterNetConnect = func(_ context.Context, _ *pgconn.Config, conn net.Conn) (net.Conn, error) {
		return &watchedSocket{Conn: conn}, nil
	}
	pool, err := pgxpool.NewWithConfig(t.Context(), config)
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	return pool
}

func watchedSocketOf(tx pgx.Tx) *watchedSocket {
	return tx.Conn().PgConn().Conn().(*watchedSocket)
}

func (s *watchedSocket) SetDeadline(at time.Time) error {
	s.limited.Store(!at.IsZero())
	return s.Conn.SetDeadline(at)
}

func (s *watchedSocket) Write(p []byte) (int, error) {
	if s.limited.Load() {
		s.limitedWrites.Add(1)
	}
	if s.loseNext.Swap(false) {
		s.lostWasLimited.Store(s.limited.Load())
		return len(p), s.SetReadDeadline(time.Now())
	}
	return s.Conn.Write(p)
}
