package httpbreaker

import (
	"context"
	"io"
	"log/slog"
	"math"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// The one HTTP/2 connection to a provider falls silent, while a new one would work.
// All later requests once used it, and timed out.
func TestConnections_Silent(t *testing.T) {
	t.Parallel()

	synctest.Test(t, func(t *testing.T) {
		p := newPipedServer(t, Config{}, 0)
		p.base.Protocols.SetUnencryptedHTTP2(true)
		require.NoError(t, p.post())
		p.each(func(c *serverConn) { c.silent.Store(true) })

		require.ErrorIs(t, p.post(), errTimeout)
		require.Error(t, p.post())
		require.NoError(t, p.post())
	})
}

// A server answers slowly and ignores pings. The time for a ping runs from the connection's
// last frame, so a pause before a request must not shorten that request's time.
func TestConnections_IgnoredPings(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name           string
		timeout, delay time.Duration
	}{
		{name: "Default", delay: 9900 * time.Millisecond},
		{name: "LongTimeout", timeout: time.Minute, delay: 59 * time.Second},
		{name: "LongestTimeout", timeout: math.MaxInt64, delay: time.Hour},
		{name: "NoTimeout", timeout: -1, delay: time.Hour},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			synctest.Test(t, func(t *testing.T) {
				p := newPipedServer(t, Config{RequestTimeout: tt.timeout}, tt.delay)
				p.base.Protocols.SetUnencryptedHTTP2(true)
				for pause := time.Duration(0); pause < 30*time.Second; pause += 1300 * time.Millisecond {
					time.Sleep(pause)
					require.NoError(t, p.post(), "after a pause of %s", pause)
				}
			})
		})
	}
}

// Sixteen workers call over HTTP/1.1. Only two connections were once kept, so most calls needed a handshake.
func TestConnections_Reused(t *testing.T) {
	t.Parallel()

	synctest.Test(t, func(t *testing.T) {
		p := newPipedServer(t, Config{}, time.Second)
		for range 25 {
			require.Zero(t, p.burst(16))
		}
		opened := 0
		p.each(func(*serverConn) { opened++ })
		require.Equal(t, 16, opened)
		require.Zero(t, p.burst(150), "the size of the pool is no limit for requests")
	})
}

// A server drops its idle connections before a burst. A call on such a connection has an unknown
// outcome, so a larger pool must not cost more calls than net/http's pool of two.
func TestConnections_DroppedWhileIdle(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name      string
		idle      time.Duration
		drop      func(*serverConn)
		maxFailed int
	}{
		{name: "Closed", idle: time.Second, drop: func(c *serverConn) { _ = c.Close() }},
		{name: "WithoutNotice", idle: 5 * time.Second, drop: func(c *serverConn) { c.silent.Store(true) }, maxFailed: 2},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			synctest.Test(t, func(t *testing.T) {
				p := newPipedServer(t, Config{}, time.Second)
				require.Zero(t, p.burst(16))
				time.Sleep(tt.idle)
				p.each(tt.drop)
				synctest.Wait()

				require.LessOrEqual(t, p.burst(16), tt.maxFailed)
			})
		})
	}
}

// pipedServer is a server that the default Base reaches in memory, so that synctest controls the time.
type pipedServer struct {
	base     *http.Transport
	client   *http.Client
	accepted chan net.Conn

	mu    sync.Mutex // guards conns
	conns []*serverConn
}

func newPipedServer(t *testing.T, cfg Config, delay time.Duration) *pipedServer {
	t.Helper()
	cfg.Logger = slog.New(slog.DiscardHandler)
	transport := New(cfg)
	p := &pipedServer{base: transport.cfg.Base.(*http.Transport), client: transport.Client(), accepted: make(chan net.Conn)}
	p.base.Proxy, p.base.DialContext, p.base.Protocols = nil, p.dial, &http.Protocols{}

	server := &http.Server{Protocols: &http.Protocols{}, Handler: http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		select {
		case <-time.After(delay):
		case <-r.Context().Done():
		}
	})}
	server.Protocols.SetHTTP1(true)
	server.Protocols.SetUnencryptedHTTP2(true)
	go func() { _ = server.Serve(p) }()
	t.Cleanup(func() {
		_ = server.Close()
		p.each(func(c *serverConn) { _ = c.Close() })
	})
	return p
}

func (p *pipedServer) Accept() (net.Conn, error) {
	if conn, ok := <-p.accepted; ok {
		return conn, nil
	}
	return nil, net.ErrClosed
}

func (p *pipedServer) Addr() net.Addr { return &net.TCPAddr{} }

func (p *pipedServer) Close() error {
	close(p.accepted)
	return nil
}

func (p *pipedServer) dial(context.Context, string, string) (net.Conn, error) {
	client, server := net.Pipe()
	conn := &serverConn{Conn: server}
	p.accepted <- conn
	p.mu.Lock()
	defer p.mu.Unlock()
	p.conns = append(p.conns, conn)
	return client, nil
}

func (p *pipedServer) each(f func(*serverConn)) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, conn := range p.conns {
		f(conn)
	}
}

func (p *pipedServer) post() error {
	resp, err := p.client.Post("http://provider.invalid/charges", "text/plain", strings.NewReader("payload"))
	if err != nil {
		return err
	}
	return resp.Body.Close()
}

// burst sends n requests at once, and returns the number of failures.
func (p *pipedServer) burst(n int) int {
	var failed atomic.Int64
	var workers sync.WaitGroup
	for range n {
		workers.Go(func() {
			if p.post() != nil {
				failed.Add(1)
			}
		})
	}
	workers.Wait()
	return int(failed.Load())
}

// serverConn loses the server's answers to pings. Once it is silent, it loses all writes.
type serverConn struct {
	net.Conn
	silent atomic.Bool
}

func (c *serverConn) Write(p []byte) (int, error) {
	const pingHeader, pingSize = "\x00\x00\x08\x06", 17
	if c.silent.Load() || len(p) == pingSize && strings.HasPrefix(string(p), pingHeader) {
		return len(p), nil
	}
	return c.Conn.Write(p)
}
