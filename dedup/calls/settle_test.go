package calls_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/handler"
)

// shakyDatabase gives a ledger a pool that fails on demand.
type shakyDatabase struct {
	// failures is how many further statements get no connection.
	failures atomic.Int64

	// If losesReply is set, the connection breaks after the server has executed the next statement on a call.
	losesReply atomic.Bool
}

// shake replaces the ledger of b by one that uses the returned database.
func (b *testBundle) shake(t *testing.T, cfg calls.Config) *shakyDatabase {
	t.Helper()
	db := &shakyDatabase{}
	config, err := pgxpool.ParseConfig(b.URL)
	require.NoError(t, err)
	config.PrepareConn = func(context.Context, *pgx.Conn) (bool, error) {
		if db.failures.Add(-1) >= 0 {
			return true, errors.New("connection unavailable")
		}
		return true, nil
	}
	config.ConnConfig.DefaultQueryExecMode = pgx.QueryExecModeExec // a statement is one write, and has its parameters as text
	config.ConnConfig.TLSConfig, config.ConnConfig.Fallbacks = nil, nil
	config.ConnConfig.DialFunc = func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, network, address)
		return &lossyConn{Conn: conn, db: db}, err
	}
	pool, err := pgxpool.NewWithConfig(t.Context(), config)
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	cfg.Schema = b.Schema
	b.ledger, err = calls.New(pool, cfg)
	require.NoError(t, err)
	return db
}

type lossyConn struct {
	net.Conn
	db     *shakyDatabase
	doomed atomic.Bool
}

func (c *lossyConn) Write(p []byte) (int, error) {
	if bytes.Contains(p, []byte(step)) && c.db.losesReply.CompareAndSwap(true, false) {
		c.doomed.Store(true)
	}
	return c.Conn.Write(p)
}

// Read drops the reply of a doomed statement up to its end, which the server sends after the commit.
func (c *lossyConn) Read(p []byte) (int, error) {
	const readyForQuery = "Z\x00\x00\x00\x05I"
	n, err := c.Conn.Read(p)
	if !c.doomed.Load() {
		return n, err
	}
	for err == nil && !bytes.HasSuffix(p[:n], []byte(readyForQuery)) {
		n, err = c.Conn.Read(p)
	}
	_ = c.Close()
	c.db.failures.Store(2)
	return 0, io.ErrUnexpectedEOF
}

// The database ends its sessions just when a call has turned out to have had no effect. The ledger could not record
// that, so the call became unknown.
func TestDo_NoEffectIsRecordedAfterAnOutage(t *testing.T) {
	t.Parallel()

	for state, failure := range map[string]error{"ready": calls.NotSent(errReset), "failed": handler.Permanent(errReset)} {
		t.Run(state, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			db := b.shake(t, calls.Config{Grace: time.Minute})

			_, err := b.doWith(t, func(context.Context, string) ([]byte, error) {
				db.failures.Store(2)
				return nil, failure
			}, noKeys())

			require.ErrorIs(t, err, errReset)
			require.Equal(t, state, b.row(t).State)
			_, err = b.do(t, noKeys())
			require.NoError(t, err)
		})
	}
}

// The outage lasts longer than Grace. The ledger gives up, and the call stays started.
func TestDo_NoEffectIsNotRecordedAfterGrace(t *testing.T) {
	t.Parallel()

	b := setup(t)
	db := b.shake(t, calls.Config{Grace: 100 * time.Millisecond})

	_, err := b.doWith(t, func(context.Context, string) ([]byte, error) {
		db.failures.Store(1 << 30)
		return nil, calls.NotSent(errReset)
	}, noKeys())

	require.ErrorIs(t, err, errReset)
	require.Equal(t, "started", b.row(t).State)
}

// The intent of a call commits, but the session ends before its reply arrives. Nothing was sent, so the ledger takes
// the intent back. It leaves the intent of an earlier try, whose request may have taken effect.
func TestDo_ReplyToTheIntentIsLost(t *testing.T) {
	t.Parallel()

	for name, tt := range map[string]struct {
		earlier error
		intent  int64 // which intent of the try loses its reply
		want    string
	}{
		"NewCall":        {intent: 1, want: "ready"},
		"AfterAWait":     {earlier: calls.NotSent(errReset), intent: 2, want: "ready"},
		"AfterALostCall": {earlier: errReset, intent: 1, want: "started"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			if tt.earlier != nil {
				_, err := b.doWith(t, func(context.Context, string) ([]byte, error) { return nil, tt.earlier }, noKeys())
				require.Error(t, err)
			}
			var db *shakyDatabase
			var intents int64
			db = b.shake(t, calls.Config{Grace: time.Minute, Trace: func(_ context.Context, p calls.Point, _ calls.Call) {
				if p == calls.BeforeIntent {
					intents++
					db.losesReply.Store(intents == tt.intent)
				}
			}})

			_, err := b.do(t, noKeys())

			require.Error(t, err)
			require.Empty(t, b.provider.requests())
			require.Equal(t, tt.want, b.row(t).State)
		})
	}
}
