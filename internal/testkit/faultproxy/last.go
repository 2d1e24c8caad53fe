package faultproxy

import (
	"encoding/binary"
	"slices"
)

// sendLast disconnects the client, and forwards its last bytes. The link stays
// until the server has acted on them and has closed its side.
func (l *link) sendLast(last []byte) {
	l.draining.Store(true)
	_ = l.client.Close() // close first, so that no reply can arrive
	_, _ = l.server.Write(last)
	_ = l.server.CloseWrite() // a full close could discard bytes that the server has not read
}

// couldUndoLast reports whether sent is a PostgreSQL cancel request that arrives
// while the server may still run the last statements of a cut link. pgx sends one
// after each cut. The proxy drops it, because a slow server would otherwise roll
// back the transaction whose reply the test wants to lose.
func (p *Proxy) couldUndoLast(sent []byte) bool {
	return IsCancelRequest(sent) && slices.ContainsFunc(p.current(), func(l *link) bool { return l.draining.Load() })
}

// IsCancelRequest reports whether sent begins with a PostgreSQL cancel request without TLS.
func IsCancelRequest(sent []byte) bool {
	const code = 80877102 // in place of the protocol version of a startup message
	return len(sent) >= 8 && sent[0] == 0 && binary.BigEndian.Uint32(sent[4:]) == code
}
