package faultproxy_test

import (
	"bytes"
	"context"
	"net"
	"strconv"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/faultproxy"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/services"
)

// The server commits, but the client receives no reply.
func TestProxy_CutReply_Commit(t *testing.T) {
	t.Parallel()
	services.Slow(t)
	db := pgtest.New(t)
	_, err := db.Pool.Exec(t.Context(), `CREATE TABLE effects (n int)`)
	require.NoError(t, err)
	config := db.Pool.Config().ConnConfig
	p := faultproxy.New(t, net.JoinHostPort(config.Host, strconv.Itoa(int(config.Port))))
	config.DialFunc = func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, p.Addr())
	}
	conn, err := pgx.ConnectConfig(t.Context(), config)
	require.NoError(t, err)
	defer func() { _ = conn.Close(context.Background()) }()

	tx, err := conn.Begin(t.Context())
	require.NoError(t, err)
	_, err = tx.Exec(t.Context(), `INSERT INTO effects VALUES (1)`)
	require.NoError(t, err)
	cut := p.CutReply(func(b []byte) bool { return bytes.Contains(b, []byte("commit")) })

	require.Error(t, tx.Commit(t.Context()))
	<-cut
	testkit.Await(t, "the COMMIT at the server", func() bool {
		var n int
		return db.Pool.QueryRow(t.Context(), `SELECT count(*) FROM effects`).Scan(&n) == nil && n == 1
	})
}
