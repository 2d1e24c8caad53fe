package pgtest

import (
	"context"
	"encoding/binary"
	"net"
	"sync/atomic"

	"github.com/jackc/pgx/v5/pgxpool"
)

// Wire counts the traffic of a pool's connections, which must not use TLS. It is safe for concurrent use.
type Wire struct {
	// Trips counts round trips: each write that follows a read.
	Trips atomic.Int64

	// Statements counts the protocol's Execute and Query messages.
	Statements atomic.Int64
}

// Watch makes each connection of config a [WireConn]. It also switches off the pool's pings,
// which depend on timing.
func Watch(config *pgxpool.Config) *Wire {
	w := new(Wire)
	config.ShouldPing = func(context.Context, pgxpool.ShouldPingParams) bool { return false }
	config.ConnConfig.DialFunc = func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, network, addr)
		return &WireConn{Conn: conn, wire: w}, err
	}
	return w
}

// WireConn is a connection that reports to a [Wire]. Counting allocates almost nothing.
type WireConn struct {
	net.Conn

	// Trips counts the round trips of this connection alone.
	Trips atomic.Int64

	wire     *Wire
	answered atomic.Bool
	started  bool   // the startup message, which has no kind, was sent
	rest     []byte // the start of an incomplete message
}

// Read implements [net.Conn].
func (c *WireConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if n > 0 {
		c.answered.Store(true)
	}
	return n, err
}

// Write implements [net.Conn].
func (c *WireConn) Write(b []byte) (int, error) {
	if c.answered.Swap(false) {
		c.Trips.Add(1)
		c.wire.Trips.Add(1)
	}
	c.rest = append(c.rest, b...)
	c.rest = append(c.rest[:0], c.countStatements(c.rest)...)
	return c.Conn.Write(b)
}

// countStatements reads the whole messages of sent, and returns the bytes after them.
func (c *WireConn) countStatements(sent []byte) []byte {
	for {
		head := 0
		if c.started {
			head = 1
		}
		if len(sent) < head+4 {
			return sent
		}
		size := head + int(binary.BigEndian.Uint32(sent[head:]))
		if len(sent) < size {
			return sent
		}
		if c.started && (sent[0] == 'E' || sent[0] == 'Q') {
			c.wire.Statements.Add(1)
		}
		sent, c.started = sent[size:], true
	}
}
