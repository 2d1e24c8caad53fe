package primary

import (
	"io"
	"net"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5/pgproto3"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
)

// A busy pooler answers the login, but queues the query of target_session_attrs. It is not
// silent. The test of a server goes to its address, wherever the connection string leads now.
func TestIsSilent_New2(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	frozen := serve(t)
	pooler := serve(t, &pgproto3.AuthenticationOk{}, &pgproto3.ReadyForQuery{TxStatus: 'I'})
	url := "postgres://shop@" + pooler + "," + frozen + "/shop?sslmode=disable&target_session_attrs=read-write&connect_timeout=2"
	pool, err := pgxpool.New2(t.Context(), url, pgxpool.Options{})
	require.NoError(t, err)
	defer pool.Close()

	require.True(t, Watch(pool).isSilent(frozen))
	testkit.Await(t, "a login in time", func() bool { return !Watch(pool).isSilent(pooler) })
}

// serve starts a server that sends each client the greeting and nothing more.
func serve(t *testing.T, greeting ...pgproto3.BackendMessage) (address string) {
	t.Helper()
	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	require.NoError(t, err)
	var running sync.WaitGroup
	t.Cleanup(func() {
		require.NoError(t, listener.Close())
		running.Wait()
	})
	running.Go(func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			running.Go(func() {
				backend := pgproto3.NewBackend(conn, conn)
				for _, msg := range greeting {
					backend.Send(msg)
				}
				_ = backend.Flush()
				_, _ = io.Copy(io.Discard, conn)
				_ = conn.Close()
			})
		}
	})
	return listener.Addr().String()
}
