// Package faultproxy is a TCP proxy whose connections a test can break.
package faultproxy

import (
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Proxy forwards connections to one server and breaks them on command. It is
// safe for concurrent use and ends with its test.
type Proxy struct {
	upstream  atomic.Pointer[string]
	framing   Framing // zero for an unframed byte stream
	listener  net.Listener
	refuse    atomic.Bool
	blackHole atomic.Bool
	rule      atomic.Pointer[rule]
	ambush    atomic.Pointer[Ambush]
	running   sync.WaitGroup // the accept loop and all links

	// mu guards the fields below.
	mu     sync.Mutex
	links  map[*link]struct{}
	flow   chan struct{} // closed while bytes flow, open while paused
	paused bool
	closed bool
}

// New starts a proxy for the server at upstream (host:port).
func New(tb testing.TB, upstream string) *Proxy {
	tb.Helper()
	return start(tb, upstream, Framing{})
}

func start(tb testing.TB, upstream string, framing Framing) *Proxy {
	tb.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(tb, err)
	p := &Proxy{framing: framing, listener: listener, links: map[*link]struct{}{}, flow: make(chan struct{})}
	p.Redirect(upstream)
	close(p.flow)
	p.running.Go(p.accept)
	tb.Cleanup(p.close)
	return p
}

// Addr is the host:port to connect to instead of the server's.
func (p *Proxy) Addr() string { return p.listener.Addr().String() }

// Redirect leads new connections to another server, as a name that has moved does.
// Existing connections stay with their server.
func (p *Proxy) Redirect(upstream string) { p.upstream.Store(&upstream) }

// Links returns the number of open connections.
func (p *Proxy) Links() int { return len(p.current()) }

// Cut closes all connections immediately, discarding bytes in flight.
func (p *Proxy) Cut() {
	for _, l := range p.current() {
		l.cut()
	}
}

// Refuse closes new connections as soon as they are made, until it is called
// with false. Existing connections stay open.
func (p *Proxy) Refuse(on bool) { p.refuse.Store(on) }

// BlackHole discards the traffic of new connections, until it is called with
// false. Those connections stay unresponsive until they are cut. Existing
// connections are not affected (see [Proxy.Pause]).
func (p *Proxy) BlackHole(on bool) { p.blackHole.Store(on) }

// Pause stops forwarding, both ways, in all connections. Bytes wait; none are
// lost.
func (p *Proxy) Pause() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.paused && !p.closed {
		p.paused = true
		p.flow = make(chan struct{})
	}
}

// Resume ends a [Proxy.Pause].
func (p *Proxy) Resume() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.paused {
		p.paused = false
		close(p.flow)
	}
}

// CutReply watches for client bytes for which match is true, such as a COMMIT.
// It forwards them, and closes the client's connection before any reply
// arrives. It then closes the returned channel, and forwards later traffic
// normally. But until the server has closed that connection, the proxy drops
// all PostgreSQL cancel requests, so that they cannot abort the forwarded statements.
//
// match receives the latest bytes and up to 256 earlier ones, so it finds a
// word split across packets. It never receives bytes from before the call. It
// is called concurrently. Each call to CutReply, even with nil, replaces the
// previous rule. For a framed proxy, use [Proxy.Ambush] instead.
func (p *Proxy) CutReply(match func(clientBytes []byte) bool) <-chan struct{} {
	if match == nil {
		p.rule.Store(nil)
		return nil
	}
	r := &rule{match: match, done: make(chan struct{})}
	p.rule.Store(r)
	return r.done
}

func (p *Proxy) accept() {
	for {
		conn, err := p.listener.Accept()
		if err != nil {
			return // closed
		}
		l := &link{proxy: p, client: conn.(*net.TCPConn), done: make(chan struct{})}
		if !p.add(l) {
			_ = conn.Close()
			continue
		}
		p.running.Go(func() {
			defer p.remove(l)
			if p.blackHole.Load() {
				l.discard()
			} else {
				l.forward(*p.upstream.Load())
			}
		})
	}
}

// add registers a link unless it is refused. It checks under the lock, so that
// no link survives Refuse followed by Cut.
func (p *Proxy) add(l *link) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed || p.refuse.Load() {
		return false
	}
	p.links[l] = struct{}{}
	return true
}

func (p *Proxy) remove(l *link) {
	l.cut()
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.links, l)
}

func (p *Proxy) current() []*link {
	p.mu.Lock()
	defer p.mu.Unlock()
	links := make([]*link, 0, len(p.links))
	for l := range p.links {
		links = append(links, l)
	}
	return links
}

func (p *Proxy) flowing() <-chan struct{} {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.flow
}

func (p *Proxy) close() {
	p.mu.Lock()
	p.closed = true
	p.mu.Unlock()
	_ = p.listener.Close()
	p.Cut()
	p.running.Wait()
}

// dialTimeout only keeps a test from hanging: upstream is expected to be
// running.
const dialTimeout = 10 * time.Second
