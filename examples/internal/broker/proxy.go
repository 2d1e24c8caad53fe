package broker

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"time"
)

// errBlocked is returned to a dialer while the proxy is blocked.
var errBlocked = errors.New("connection refused: the proxy is blocked")

const proxyTimeout = 5 * time.Second

// Proxy forwards an example's connections to the brokers, so that the example
// can simulate an outage. Create one with [OpenProxy] and dial with [Through].
// It is safe for concurrent use.
type Proxy struct {
	listener net.Listener
	working  sync.WaitGroup

	mu      sync.Mutex // guards the fields below
	change  *sync.Cond // signals changes to held and conns
	blocked bool
	closed  bool
	held    string // dialer whose responses are held back
	conns   map[net.Conn]bool
}

// OpenProxy starts a proxy on loopback.
func OpenProxy() (*Proxy, error) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, fmt.Errorf("start broker proxy: %w", err)
	}
	p := &Proxy{listener: listener, conns: make(map[net.Conn]bool)}
	p.change = sync.NewCond(&p.mu)
	p.working.Go(p.accept)
	return p, nil
}

// Address returns the listen address.
func (p *Proxy) Address() string { return p.listener.Addr().String() }

// Block closes all connections and refuses new ones.
func (p *Proxy) Block() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.blocked = true
	for conn := range p.conns {
		_ = conn.Close()
	}
}

// Unblock accepts connections again.
func (p *Proxy) Unblock() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.blocked = false
}

// Hold delays the brokers' responses to the named dialer until release is
// called. Its requests still reach the brokers.
func (p *Proxy) Hold(name string) (release func()) {
	hold := func(name string) {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.held = name
		p.change.Broadcast()
	}
	hold(name)
	return func() { hold("") }
}

// Close stops the proxy and closes its connections.
func (p *Proxy) Close() {
	p.Block()
	p.mu.Lock()
	p.closed = true
	p.change.Broadcast()
	p.mu.Unlock()
	_ = p.listener.Close()
	p.working.Wait()
}

func (p *Proxy) accept() {
	for {
		conn, err := p.listener.Accept()
		if err != nil {
			return // closed
		}
		p.working.Go(func() { p.serve(conn) })
	}
}

// serve connects a dialer with the broker that it names in the first line.
func (p *Proxy) serve(client net.Conn) {
	defer p.untrack(client)
	if !p.track(client) {
		return
	}
	_ = client.SetDeadline(time.Now().Add(proxyTimeout))
	requests := bufio.NewReader(client)
	line, err := requests.ReadString('\n')
	name, address, ok := strings.Cut(strings.TrimSuffix(line, "\n"), " ")
	if err != nil || !ok {
		return
	}
	broker, err := net.DialTimeout("tcp", address, proxyTimeout)
	if err != nil {
		return
	}
	defer p.untrack(broker)
	if !p.track(broker) {
		return
	}
	if _, err := client.Write([]byte{'\n'}); err != nil {
		return
	}
	_ = client.SetDeadline(time.Time{})

	var answers sync.WaitGroup
	answers.Go(func() {
		defer client.Close() //nolint:errcheck // the other direction ends with it
		_, _ = io.Copy(heldWriter{p, name, client}, broker)
	})
	_, _ = io.Copy(broker, requests)
	_ = broker.Close()
	p.mu.Lock()
	delete(p.conns, client) // releases a blocked heldWriter
	p.change.Broadcast()
	p.mu.Unlock()
	answers.Wait()
}

// track registers conn so that Block can close it. It returns false if the
// proxy is blocked.
func (p *Proxy) track(conn net.Conn) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.blocked {
		return false
	}
	p.conns[conn] = true
	return true
}

func (p *Proxy) untrack(conn net.Conn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.conns, conn)
	_ = conn.Close()
}

// heldWriter blocks writes to a dialer while its responses are held back.
type heldWriter struct {
	proxy *Proxy
	name  string
	conn  net.Conn
}

func (w heldWriter) Write(b []byte) (int, error) {
	p := w.proxy
	p.mu.Lock()
	for p.held == w.name && p.conns[w.conn] && !p.closed {
		p.change.Wait()
	}
	p.mu.Unlock()
	return w.conn.Write(b)
}

// Through returns a function for kgo.Dialer that connects through the proxy at
// the given address. The name identifies the dialer in [Proxy.Hold].
func Through(proxy, name string) func(ctx context.Context, network, address string) (net.Conn, error) {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := (&net.Dialer{Timeout: proxyTimeout}).DialContext(ctx, network, proxy)
		if err != nil {
			return nil, err
		}
		_ = conn.SetDeadline(time.Now().Add(2 * proxyTimeout))
		_, err = fmt.Fprintf(conn, "%s %s\n", name, address)
		if err == nil {
			_, err = io.ReadFull(conn, make([]byte, 1))
		}
		if err != nil {
			return nil, errors.Join(fmt.Errorf("reach %s: %w", address, errBlocked), conn.Close())
		}
		_ = conn.SetDeadline(time.Time{})
		return conn, nil
	}
}
