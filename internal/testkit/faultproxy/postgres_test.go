package faultproxy_test

import (
	"bytes"
	"context"
	"net"
	"strconv"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/postgres/sqlstate"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/faultproxy"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/services"
)

// The server commits, but the client receives no reply. pgx then sends a cancel request. The proxy used
// to forward it, and a slow server then rolled back.
func TestProxy_CommitOutlivesTheCut(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	commits := func(sent []byte) bool { return bytes.Contains(sent, []byte("COMMIT")) }
	tests := []struct {
		name    string
		framing faultproxy.Framing
		arm     func(*faultproxy.Proxy) <-chan struct{}
	}{
		{name: "CutReply", arm: func(p *faultproxy.Proxy) <-chan struct{} { return p.CutReply(commits) }},
		{name: "Ambush", framing: faultproxy.Postgres(), arm: func(p *faultproxy.Proxy) <-chan struct{} {
			return p.Ambush(faultproxy.FromClient, 1, faultproxy.After, commits).Sprung()
		}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			db := pgtest.New(t)
			p, conn := connectThrough(t, db, tt.framing)
			_, err := conn.Exec(t.Context(), `CREATE TABLE effects (n int)`)
			require.NoError(t, err)
			cut := tt.arm(p)

			_, err = conn.Exec(t.Context(), `BEGIN; INSERT INTO effects VALUES (1); SELECT pg_sleep(0.5); COMMIT`)

			require.Error(t, err)
			<-cut
			testkit.Await(t, "the end of the session", func() bool { return p.Links() == 0 })
			var effects int
			require.NoError(t, db.Pool.QueryRow(t.Context(), `SELECT count(*) FROM effects`).Scan(&effects))
			require.Equal(t, 1, effects)
		})
	}
}

// Without a cut, a cancel request reaches the server.
func TestProxy_ForwardsCancelRequest(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	_, conn := connectThrough(t, pgtest.New(t), faultproxy.Framing{})
	failed := make(chan error, 1)
	go func() {
		_, err := conn.Exec(t.Context(), `SELECT pg_sleep(600)`)
		failed <- err
	}()

	testkit.Await(t, "the end of the statement", func() bool {
		return conn.PgConn().CancelRequest(t.Context()) == nil && len(failed) == 1
	})

	const queryCanceled = "57014"
	err := <-failed
	require.True(t, sqlstate.Is(err, queryCanceled), err)
}

// connectThrough returns a new proxy for db, and a connection through it.
func connectThrough(t *testing.T, db *pgtest.DB, framing faultproxy.Framing) (*faultproxy.Proxy, *pgx.Conn) {
	t.Helper()
	config := db.Pool.Config().ConnConfig
	p := faultproxy.NewFramed(t, net.JoinHostPort(config.Host, strconv.Itoa(int(config.Port))), framing)
	config.TLSConfig, config.Fallbacks = nil, nil
	config.DialFunc = func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, p.Addr())
	}
	conn, err := pgx.ConnectConfig(t.Context(), config)
	require.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close(context.Background()) })
	return p, conn
}
