package main

import (
	"context"
	"net"
	"sync"
)

// dialer tracks the TCP connections to a broker, so that it can reset them like
// a firewall. It is safe for concurrent use.
type dialer struct {
	mu   sync.Mutex // guards open
	open map[*trackedConn]struct{}
}

type trackedConn struct {
	net.Conn
	of *dialer
}

func newDialer() *dialer { return &dialer{open: map[*trackedConn]struct{}{}} }

func (w *dialer) dial(ctx context.Context, network, addr string) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, network, addr)
	if err != nil {
		return nil, err
	}
	one := &trackedConn{conn, w}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.open[one] = struct{}{}
	return one, nil
}

// cut resets all connections that are open now.
func (w *dialer) cut() {
	w.mu.Lock()
	defer w.mu.Unlock()
	for one := range w.open {
		if tcp, ok := one.Conn.(*net.TCPConn); ok {
			_ = tcp.SetLinger(0)
		}
		_ = one.Conn.Close()
	}
}

// Close implements [net.Conn].
func (w *trackedConn) Close() error {
	w.of.mu.Lock()
	delete(w.of.open, w)
	w.of.mu.Unlock()
	return w.Conn.Close()
}
