package console_test

import (
	"context"
	"net"
	"net/http"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/console"
	"github.com/semel-go/semel/internal/testkit/consoletest"
)

// meteredConn adds the bytes that it reads to received.
type meteredConn struct {
	net.Conn
	received *atomic.Int64
}

func (c meteredConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	c.received.Add(int64(n))
	return n, err
}

// A producer sends keys of 100 KB. The page of their cause reads those of the letters that it lists, and not
// those of all the letters in which it looks for timers.
func TestCause_ReadsOnlyTheListedLetters(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.insertLetters(t, 300)
	b.Exec(t, `UPDATE dead_letters SET key = convert_to(repeat('k', 100000), 'UTF8')`)
	var received atomic.Int64
	config := b.Pool.Config()
	dial := config.ConnConfig.DialFunc
	config.ConnConfig.DialFunc = func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dial(ctx, network, address)
		return meteredConn{conn, &received}, err
	}
	pool, err := pgxpool.NewWithConfig(t.Context(), config)
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	_, address := serve(t, pool, console.Config{Schema: b.Schema, Authorize: consoletest.Authorize})
	ann := visit(t, address+"/ann/")

	ann.cause().says(http.StatusOK, "Replay all 300")

	require.Less(t, received.Load(), int64(15_000_000), "all keys have 30 MB")
}
