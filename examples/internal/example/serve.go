package example

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"time"

	"golang.org/x/sync/errgroup"
)

// Server serves HTTP on loopback. Create one with [Listen].
type Server struct {
	// URL is the base URL, without a trailing slash.
	URL string

	listener net.Listener
	server   *http.Server
}

// Listen binds a free port. Call [Server.Run] to serve it.
func Listen(ctx context.Context, h http.Handler) (*Server, error) {
	listener, err := (&net.ListenConfig{}).Listen(ctx, "tcp", "127.0.0.1:0")
	if err != nil {
		return nil, fmt.Errorf("serve HTTP: %w", err)
	}
	return &Server{
		URL:      "http://" + listener.Addr().String(),
		listener: listener,
		server:   &http.Server{Handler: h, ReadHeaderTimeout: 5 * time.Second},
	}, nil
}

// Run serves until ctx ends, then drains the requests in progress.
func (s *Server) Run(ctx context.Context) error {
	const drainTimeout = 2 * time.Second
	var g errgroup.Group
	ctx, stop := context.WithCancel(ctx)
	g.Go(func() error {
		<-ctx.Done()
		draining, cancel := context.WithTimeout(context.WithoutCancel(ctx), drainTimeout)
		defer cancel()
		if s.server.Shutdown(draining) != nil {
			return s.server.Close()
		}
		return nil
	})
	g.Go(func() error {
		defer stop()
		if err := s.server.Serve(s.listener); !errors.Is(err, http.ErrServerClosed) {
			return fmt.Errorf("serve HTTP: %w", err)
		}
		return nil
	})
	return g.Wait()
}

// AnnouncedServer returns a server for the service of a child process. It listens on a free
// port, and then prints the URL of path for the parent.
func AnnouncedServer(path string) *http.Server {
	return &http.Server{Addr: "127.0.0.1:0", ReadHeaderTimeout: 5 * time.Second, BaseContext: func(l net.Listener) context.Context {
		fmt.Println("http://" + l.Addr().String() + path)
		return context.Background()
	}}
}
