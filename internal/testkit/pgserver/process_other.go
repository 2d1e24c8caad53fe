//go:build !linux

package pgserver

import (
	"context"
	"errors"
	"net"
)

// Freeze needs Linux.
func (s *Server) Freeze() error { return errors.New("freeze PostgreSQL: this needs Linux") }

// Thaw does nothing, because only Linux can freeze a server.
func (s *Server) Thaw() {}

// Kill is [Server.Crash] outside Linux.
func (s *Server) Kill() error {
	s.Crash()
	return nil
}

// ReservePort only finds a port that is free now.
func ReservePort() (port int, release func(), err error) {
	free, err := new(net.ListenConfig).Listen(context.Background(), "tcp", "127.0.0.1:0")
	if err != nil {
		return 0, nil, err
	}
	return free.Addr().(*net.TCPAddr).Port, func() {}, free.Close()
}
