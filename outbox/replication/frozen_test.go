package replication_test

import (
	"bytes"
	"context"
	"net"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/outbox/replication"
)

// freezer stops the writes of a replication connection and keeps it open, like a frozen process.
type freezer struct {
	// at is a part of the first message that is held back.
	at atomic.Pointer[string]

	thawed <-chan struct{}
}

type freezingConn struct {
	net.Conn
	*freezer
}

func (c freezingConn) Write(message []byte) (int, error) {
	if at := c.at.Load(); at != nil && bytes.Contains(message, []byte(*at)) {
		<-c.thawed
	}
	return c.Conn.Write(message)
}

// freezable returns an engine whose connections freeze on demand, until the test ends.
func (b *testBundle) freezable(t *testing.T) (replication.Engine, *freezer) {
	t.Helper()
	f := &freezer{thawed: t.Context().Done()}
	config, err := pgx.ParseConfig(b.url)
	require.NoError(t, err)
	config.DialFunc = func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, network, address)
		return freezingConn{Conn: conn, freezer: f}, err
	}
	return replication.Engine{Conn: config}, f
}

// A relay freezes while the server has no wal_sender_timeout. Its session
// has a timeout of its own, so the slot ends and retains no more WAL.
func TestEngine_Frozen(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	const noSlot = `SELECT count(*) = 0 FROM pg_replication_slots`
	for name, timeout := range map[string]string{"TurnedOffLater": "1s", "Off": "0", "OneDay": "1d"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if timeout != "1s" {
				services.Long(t)
			}

			b := setup(t, "wal_sender_timeout = '"+timeout+"'")
			cfg := neverPolls()
			engine, connection := b.freezable(t)
			cfg.Engine = engine
			b.following(t, cfg)
			b.exec(t, `ALTER SYSTEM SET wal_sender_timeout = 0`)
			b.exec(t, `SELECT pg_reload_conf()`)

			connection.at.Store(new(""))

			testkit.AwaitEvery(t, "the loss of the slot", 2*deadline, 10*tick, func() bool { return query[bool](t, b, noSlot) })
		})
	}

	t.Run("BeforeTheStream", func(t *testing.T) {
		t.Parallel()

		b := setup(t, "wal_sender_timeout = '1s'")
		cfg := neverPolls()
		engine, connection := b.freezable(t)
		cfg.Engine = engine
		connection.at.Store(new("START_REPLICATION"))

		b.relay(t, cfg)

		b.await(t, `SELECT count(*) = 1 FROM pg_replication_slots`)
		b.await(t, noSlot)
	})
}
