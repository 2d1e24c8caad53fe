package main

import (
	"context"
	"errors"
	"net"
	"sync"

	"github.com/semel-go/semel/handler"
)

var errDown = errors.New("the service is down")

// service is a dependency, or the network path to the database, that can be
// switched off. It is safe for concurrent use.
type service struct {
	mu    sync.Mutex // guards the fields below
	down  bool
	conns []net.Conn
}

// setDown switches the service off or on, and closes its connections.
func (s *service) setDown(down bool) {
	s.mu.Lock()
	conns := s.conns
	s.down, s.conns = down, nil
	s.mu.Unlock()
	for _, conn := range conns {
		_ = conn.Close()
	}
}

func (s *service) call(context.Context) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.down {
		return handler.Unavailable(errDown)
	}
	return nil
}

func (s *service) dial(ctx context.Context, network, addr string) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, network, addr)
	if err != nil {
		return nil, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.down {
		return nil, errors.Join(errDown, conn.Close())
	}
	s.conns = append(s.conns, conn)
	return conn, nil
}
