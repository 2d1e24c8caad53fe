package inboxmodel_test

import (
	"context"
	"errors"
	"net"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testhook"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/faultproxy"
)

// cutBundle is an inbox behind a proxy that can cut a connection at any
// protocol message. The inbox runs one operation at a time, so the protocol
// messages can be numbered.
type cutBundle struct {
	*testBundle
	proxy    *faultproxy.Proxy
	app      string // application_name of its sessions
	conns    int32  // pool size
	pool     *pgxpool.Pool
	in       *inbox.Inbox
	handling atomic.Bool // the handler is running and sends the current statements

	mu     sync.Mutex      // guards failed
	failed map[string]bool // messages whose handler has run to its end
}

func setupCuts(t *testing.T) *cutBundle {
	t.Helper()
	b := &cutBundle{testBundle: setup(t), conns: 3, failed: map[string]bool{}}
	to := b.Pool.Config().ConnConfig
	b.proxy = faultproxy.NewFramed(t, net.JoinHostPort(to.Host, strconv.Itoa(int(to.Port))), faultproxy.Postgres())
	b.app = b.Schema + "_cut"
	return b
}

// open creates a new pool and inbox.
func (b *cutBundle) open(t *testing.T, consumer string, cfg inbox.Config) {
	t.Helper()
	config, err := pgxpool.ParseConfig(b.URL)
	require.NoError(t, err)
	host, port, err := net.SplitHostPort(b.proxy.Addr())
	require.NoError(t, err)
	number, err := strconv.ParseUint(port, 10, 16)
	require.NoError(t, err)
	to := config.ConnConfig
	to.Host, to.Port, to.Fallbacks = host, uint16(number), nil
	to.RuntimeParams["application_name"] = b.app
	config.MaxConns = b.conns
	config.ShouldPing = func(context.Context, pgxpool.ShouldPingParams) bool { return false } // a ping would change the numbering
	b.pool, err = pgxpool.NewWithConfig(t.Context(), config)
	require.NoError(t, err)
	t.Cleanup(b.pool.Close)
	cfg.Activity = inbox.ActivityOff // so would its writes
	b.in = b.InboxOn(t, b.pool, consumer, b.handle, cfg)
	testhook.Of(b.in).ReadPauseEvery(24 * time.Hour) // and a read of the operator's pause
}

// Message types, which select the handler's result. The handler always writes
// its effect first.
const (
	succeeds         = "succeeds"
	failsOnce        = "fails-once"
	failsAlways      = "fails-always"
	failsPermanently = "fails-permanently"
	failsUntilFixed  = "fails-until-fixed" // returns a permanent error once
)

func (b *cutBundle) handle(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
	b.handling.Store(true)
	defer b.handling.Store(false)
	if err := effect(ctx, tx, msg); err != nil {
		return err
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	before := b.failed[msg.ID]
	b.failed[msg.ID] = true
	switch {
	case msg.Type == failsAlways, msg.Type == failsOnce && !before:
		return errors.New("no")
	case msg.Type == failsPermanently, msg.Type == failsUntilFixed && !before:
		return handler.Permanent(errors.New("never"))
	default:
		return nil
	}
}

// recording holds the protocol messages that the proxy saw.
type recording struct {
	*faultproxy.Ambush
	kinds    string // one type byte per message; ^ is the untyped startup message
	handling []bool // whether user code was running
}

// armCut schedules a cut at p and records all protocol messages.
func (b *cutBundle) armCut(p cutPoint) *recording {
	r := &recording{}
	r.Ambush = b.proxy.Ambush(p.side, p.at, p.moment, func(frame []byte) bool {
		kind := frame[0]
		switch {
		case faultproxy.IsCancelRequest(frame):
			return false // the driver sends it asynchronously after a cut
		case kind == 'X' && p.side == faultproxy.FromClient:
			return false // Terminate is also asynchronous
		case kind == 0:
			kind = '^'
		}
		r.kinds += string(kind)
		r.handling = append(r.handling, b.handling.Load())
		return true
	})
	return r
}

// rowCounts summarizes the rows of a message in the database.
type rowCounts struct{ effects, letters, copies, attempts, events int }

func (b *cutBundle) rowCounts(t *testing.T, id string) rowCounts {
	t.Helper()
	var l rowCounts
	require.NoError(t, b.Pool.QueryRow(t.Context(), `
		SELECT (SELECT count(*) FROM effects WHERE message_id = $1), (SELECT count(*) FROM outbox WHERE correlation_id = $1),
			count(*), coalesce(sum(count), 0), coalesce(sum(attempts), 0)
		FROM dead_letters WHERE message_text = $1 AND state = 'open'`, id).Scan(&l.effects, &l.events, &l.letters, &l.copies, &l.attempts))
	return l
}

// whyDead returns the reasons and errors in a message's dead letters.
func (b *cutBundle) whyDead(t *testing.T, id string) (why string) {
	t.Helper()
	require.NoError(t, b.Pool.QueryRow(t.Context(), `
		SELECT coalesce(string_agg(reason || ' after ' || attempts || ' attempts: ' || array_to_string(errors, ': '), '; '), 'no dead letter')
		FROM dead_letters WHERE message_text = $1`, id).Scan(&why))
	return why
}

// requireNothingLeaked waits until all connections are back in the pool. The
// server must have only their sessions, all idle.
func (b *cutBundle) requireNothingLeaked(t *testing.T, when string) {
	t.Helper()
	var acquired, total, sessions, open int32
	testkit.Await(t, "no leaked connection: "+when, func() bool {
		stat := b.pool.Stat()
		acquired, total = stat.AcquiredConns(), stat.TotalConns()
		err := b.Pool.QueryRow(t.Context(), `
			SELECT count(*), count(*) FILTER (WHERE state <> 'idle')
			FROM pg_stat_activity WHERE application_name = $1`, b.app).Scan(&sessions, &open)
		return err == nil && acquired == 0 && open == 0 && sessions == total
	})
}

// notified returns the number of DeadLettered events for a message.
func (b *cutBundle) notified(id string) int {
	n := 0
	for _, e := range b.Events.Kinds(inbox.DeadLettered) {
		if e.Message.ID == id {
			n++
		}
	}
	return n
}
