package inboxtest

import (
	"crypto/tls"
	"io"
	"net"
	"sync/atomic"

	"github.com/jackc/pgx/v5"
)

// socket is a connection that can lose an answer of the server. Each connection of [DB.Pool] has one, and
// [attempt.inject] sets dropAnswer for the fault loseAnswer.
type socket struct {
	net.Conn
	dropAnswer atomic.Bool
}

// Read drops an answer only after its arrival, which proves that the statement was executed.
func (s *socket) Read(b []byte) (int, error) {
	n, err := s.Conn.Read(b)
	if n > 0 && s.dropAnswer.Load() {
		_ = s.Close()
		return 0, io.ErrUnexpectedEOF
	}
	return n, err
}

// socketOf returns the socket under a connection of [DB.Pool].
func socketOf(conn *pgx.Conn) *socket {
	c := conn.PgConn().Conn()
	if encrypted, ok := c.(*tls.Conn); ok {
		c = encrypted.NetConn()
	}
	return c.(*socket)
}
