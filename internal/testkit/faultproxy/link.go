package faultproxy

import (
	"context"
	"errors"
	"io"
	"net"
	"sync"
	"sync/atomic"
)

// link is a client connection and the corresponding server connection.
type link struct {
	proxy  *Proxy
	client *net.TCPConn
	done   chan struct{}

	// draining is set once the client is disconnected, while the server may still act on its last bytes.
	draining atomic.Bool

	// mu guards the fields below.
	mu     sync.Mutex
	ended  bool
	server *net.TCPConn // nil until connected, and in a black hole
}

// rule is one pending CutReply.
type rule struct {
	match func([]byte) bool
	done  chan struct{}
}

// cut closes both connections; repeated calls do nothing.
func (l *link) cut() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.ended {
		return
	}
	l.ended = true
	close(l.done)
	_ = l.client.Close()
	if l.server != nil {
		_ = l.server.Close()
	}
}

// discard drops the client's bytes until the connection closes.
func (l *link) discard() {
	_, _ = io.Copy(io.Discard, l.client)
}

// forward connects to the server and copies bytes until both sides are done.
func (l *link) forward(upstream string) {
	server, ok := l.connect(upstream)
	if !ok {
		return
	}
	up, down := func() { l.forwardToServer(server) }, func() { l.forwardToClient(server) }
	if l.proxy.framing.Client != nil {
		up = func() { l.forwardFrames(FromClient, l.client, server) }
		down = func() { l.forwardFrames(FromServer, server, l.client) }
	}
	var both sync.WaitGroup
	both.Go(up)
	both.Go(down)
	both.Wait()
}

func (l *link) connect(upstream string) (*net.TCPConn, bool) {
	ctx, cancel := context.WithTimeout(context.Background(), dialTimeout)
	defer cancel()
	go func() { // a cut ends the dialling too
		select {
		case <-l.done:
			cancel()
		case <-ctx.Done():
		}
	}()
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", upstream)
	if err != nil {
		return nil, false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.ended {
		_ = conn.Close()
		return nil, false
	}
	l.server = conn.(*net.TCPConn)
	return l.server, true
}

// forwardToServer copies the client's bytes and applies the CutReply rule.
func (l *link) forwardToServer(server *net.TCPConn) {
	var seen window
	buf := make([]byte, 32<<10)
	for {
		n, err := l.client.Read(buf)
		if n > 0 && !l.wait() {
			return
		}
		if l.proxy.couldUndoLast(buf[:n]) {
			l.cut()
			return
		}
		if r := seen.hit(&l.proxy.rule, buf[:n]); r != nil {
			l.sendLast(buf[:n])
			close(r.done)
			return
		}
		if _, errWrite := server.Write(buf[:n]); errWrite != nil {
			l.cut()
		}
		if err != nil {
			l.propagateEnd(err, server)
			return
		}
	}
}

// forwardToClient copies the server's bytes. It keeps reading after the client
// disconnects, so that the server can shut down cleanly.
func (l *link) forwardToClient(server *net.TCPConn) {
	buf := make([]byte, 32<<10)
	for {
		n, err := server.Read(buf)
		if n > 0 && !l.wait() {
			return
		}
		_, _ = l.client.Write(buf[:n])
		if err != nil {
			l.propagateEnd(err, l.client)
			return
		}
	}
}

// propagateEnd turns EOF into a half-close, because the other direction may
// continue. Any other error cuts the link.
func (l *link) propagateEnd(err error, to *net.TCPConn) {
	if errors.Is(err, io.EOF) {
		_ = to.CloseWrite()
		return
	}
	l.cut()
}

// wait blocks while the proxy is paused. It returns false if the link was cut.
func (l *link) wait() bool {
	select {
	case <-l.proxy.flowing():
		return true
	case <-l.done:
		return false
	}
}

// window holds the last bytes that a client has sent since a rule was set.
type window struct {
	rule  *rule
	bytes []byte
}

// windowSize is the number of earlier bytes that a rule receives.
const windowSize = 256

// hit applies the current rule to sent. If this connection is the first to
// match, hit clears the rule and returns it.
func (w *window) hit(current *atomic.Pointer[rule], sent []byte) *rule {
	r := current.Load()
	if r != w.rule {
		w.rule, w.bytes = r, nil
	}
	if r == nil || len(sent) == 0 {
		return nil
	}
	w.bytes = append(w.bytes, sent...)
	if r.match(w.bytes) && current.CompareAndSwap(r, nil) {
		return r
	}
	if extra := len(w.bytes) - windowSize; extra > 0 {
		w.bytes = append(w.bytes[:0], w.bytes[extra:]...)
	}
	return nil
}
