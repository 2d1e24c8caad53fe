package faultproxy

import "net"

// forwardFrames forwards whole frames until one triggers the ambush.
func (l *link) forwardFrames(side Side, from, to *net.TCPConn) {
	var waiting []byte // an incomplete frame
	buf := make([]byte, 32<<10)
	for {
		n, err := from.Read(buf)
		if n > 0 && !l.wait() {
			return
		}
		waiting = append(waiting, buf[:n]...)
		if l.proxy.couldUndoLast(waiting) {
			l.cut()
			return
		}
		passing, a := l.inspect(side, waiting)
		if a != nil {
			l.trigger(a, waiting[:passing])
			return
		}
		if err != nil {
			passing = len(waiting)
		}
		if _, errWrite := to.Write(waiting[:passing]); errWrite != nil && side == FromClient {
			l.cut() // after a client disconnect, keep draining the server
		}
		waiting = append(waiting[:0], waiting[passing:]...)
		if err != nil {
			l.propagateEnd(err, to)
			return
		}
	}
}

// inspect passes the complete frames in b to the ambush. It returns the number
// of bytes to forward, and the ambush if it was triggered.
func (l *link) inspect(side Side, b []byte) (passing int, triggered *Ambush) {
	size := l.proxy.framing.Client
	if side == FromServer {
		size = l.proxy.framing.Server
	}
	a := l.proxy.ambush.Load()
	for passing < len(b) {
		rest := b[passing:]
		n := max(size(rest), 1) // an unexpected protocol is forwarded byte by byte
		if n > len(rest) {
			break
		}
		if a.isTarget(side, rest[:n]) {
			return passing + a.forwardedBytes(rest[:n]), a
		}
		passing += n
	}
	return passing, nil
}

// trigger forwards the last bytes and cuts the connection.
func (l *link) trigger(a *Ambush, last []byte) {
	defer close(a.triggered)
	if a.side == FromServer {
		_, _ = l.client.Write(last)
		l.cut()
		return
	}
	l.sendLast(last)
}
