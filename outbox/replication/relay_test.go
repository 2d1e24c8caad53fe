package replication_test

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/outbox"
	"github.com/semel-go/semel/outbox/replication"
)

// broker is an ordered publisher that remembers when it first confirmed each event.
type broker struct {
	mu     sync.Mutex // guards the fields below
	first  map[string]int
	copies int
	answer func(*handler.Message) error // nil confirms all
}

func (*broker) KeepsOrder() bool { return true }

func (p *broker) Publish(_ context.Context, msgs []*handler.Message) []error {
	p.mu.Lock()
	defer p.mu.Unlock()
	errs, failed := make([]error, len(msgs)), map[string]error{}
	for i, msg := range msgs {
		errs[i] = failed[string(msg.Key)]
		if errs[i] == nil && p.answer != nil {
			errs[i] = p.answer(msg)
		}
		failed[string(msg.Key)] = errs[i]
		if errs[i] != nil {
			continue
		}
		p.copies++
		if p.first[msg.ID] == 0 {
			p.first[msg.ID] = p.copies
		}
	}
	return errs
}

func (p *broker) answerWith(answer func(*handler.Message) error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.answer = answer
}

// position is 0 for an event that was not confirmed.
func (p *broker) position(id string) int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.first[id]
}

func (p *broker) counts() (distinct, copies int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.first), p.copies
}

var errRefused = errors.New("refused")

// running is a started relay with its log and its connections.
type running struct {
	*outbox.Relay
	stop   func()
	cancel context.CancelFunc

	mu     sync.Mutex // guards the fields below
	log    strings.Builder
	conns  []net.Conn
	cutOff bool
	target string // target replaces the address of each new connection, unless it is empty.
}

// neverPolls returns settings under which only the engine makes a relay read.
func neverPolls() outbox.RelayConfig {
	return outbox.RelayConfig{Engine: replication.Engine{}, Poll: time.Hour, RetryDelay: time.Millisecond, RetryMaxDelay: 20 * time.Millisecond}
}

// shortLease returns settings for a relay that is killed or loses its server.
func shortLease() outbox.RelayConfig {
	cfg := neverPolls()
	cfg.Lease, cfg.AttemptTimeout, cfg.StatementTimeout, cfg.Poll = 3*time.Second, time.Second, 2*time.Second, time.Second
	return cfg
}

// relay runs a relay until the test ends, or stop is called.
func (b *testBundle) relay(t *testing.T, cfg outbox.RelayConfig) *running {
	t.Helper()
	r := &running{}
	config, err := pgxpool.ParseConfig(b.url)
	require.NoError(t, err)
	config.MaxConns, config.ConnConfig.DialFunc = 4, r.dial
	pool, err := pgxpool.NewWithConfig(t.Context(), config)
	require.NoError(t, err)
	return b.runOn(t, pool, r, cfg)
}

// runOn runs the relay of r on a pool, which it closes at the end.
func (b *testBundle) runOn(t *testing.T, pool *pgxpool.Pool, r *running, cfg outbox.RelayConfig) *running {
	t.Helper()
	cfg.Logger = slog.New(slog.NewTextHandler(r, nil))
	var err error
	r.Relay, err = outbox.NewRelay(pool, b.broker, cfg)
	require.NoError(t, err)
	ctx, cancel := context.WithCancel(context.WithoutCancel(t.Context()))
	done := make(chan error, 1)
	go func() { done <- r.Run(ctx) }()
	r.cancel, r.stop = cancel, sync.OnceFunc(func() {
		cancel()
		err := <-done
		pool.Close()
		if t.Failed() {
			t.Logf("the relay's log:\n%s", r.logged())
		}
		require.NoError(t, err)
	})
	t.Cleanup(r.stop)
	return r
}

// following is [testBundle.relay], and waits until the relay follows the log.
func (b *testBundle) following(t *testing.T, cfg outbox.RelayConfig) *running {
	t.Helper()
	r := b.relay(t, cfg)
	b.await(t, `SELECT bool_and(owner IS NOT NULL AND expires_at > now()) FROM semel.relay_leases`)
	b.requireFollows(t, r)
	return r
}

// requireFollows writes events until the relay finds one through the log.
func (b *testBundle) requireFollows(t *testing.T, r *running) {
	t.Helper()
	before := r.Stats().FromLog
	for began := time.Now(); r.Stats().FromLog == before; {
		require.Less(t, time.Since(began), deadline, "the relay finds no event through the log")
		require.Eventually(t, func() bool { return r.Stats().FollowsLog }, deadline, tick, "the relay does not follow the log")
		b.publish(t, outbox.NewID())
	}
}

func (r *running) dial(ctx context.Context, network, address string) (net.Conn, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.cutOff {
		return nil, net.ErrClosed
	}
	conn, err := new(net.Dialer).DialContext(ctx, network, cmp.Or(r.target, address))
	if err == nil {
		r.conns = append(r.conns, conn)
	}
	return conn, err
}

// dials returns the number of connections that the relay has opened.
func (r *running) dials() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.conns)
}

// redirect moves the server's name to another address. Open connections stay.
func (r *running) redirect(address string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.target = address
}

// disconnect cuts the relay off until reconnect is called.
func (r *running) disconnect() (reconnect func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.cutOff = true
	for _, conn := range r.conns {
		_ = conn.Close()
	}
	return func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.cutOff = false
	}
}

// kill cuts the relay off, so it records and releases nothing more.
func (r *running) kill() {
	r.disconnect()
	r.cancel()
}

// recoveries counts the times that the relay has reached its database again.
func (r *running) recoveries() int {
	return strings.Count(r.logged(), "relay resumed reading the outbox") + strings.Count(r.logged(), "database server changed or restarted")
}

func (r *running) Write(line []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.log.Write(line)
}

func (r *running) logged() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.log.String()
}

func (r *running) awaitLog(t *testing.T, text string) {
	t.Helper()
	require.Eventually(t, func() bool { return strings.Contains(r.logged(), text) }, deadline, tick, "the log lacks %q", text)
}
