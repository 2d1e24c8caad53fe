package web

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"time"
)

// ErrNotLoopback is returned by [ListenLoopback] for an address that other machines could
// reach, or that is malformed.
var ErrNotLoopback = errors.New("not a loopback address with a port, such as 127.0.0.1:8642")

const (
	readTimeout     = time.Minute
	shutdownTimeout = 5 * time.Second
)

// LoopbackAddress reports whether address is a loopback address with a port. It replaces
// the name localhost with 127.0.0.1.
func LoopbackAddress(address string) (string, bool) {
	if port, ok := strings.CutPrefix(address, "localhost:"); ok {
		address = "127.0.0.1:" + port
	}
	parsed, err := netip.ParseAddrPort(address)
	return address, err == nil && parsed.Addr().IsLoopback()
}

// ListenLoopback listens on a loopback address. The name localhost means 127.0.0.1.
func ListenLoopback(ctx context.Context, address string) (net.Listener, error) {
	address, ok := LoopbackAddress(address)
	if !ok {
		return nil, ErrNotLoopback
	}
	return new(net.ListenConfig).Listen(ctx, "tcp", address)
}

// GuardHost refuses a request whose Host header is neither local nor publicHost,
// which may be empty. A foreign site could otherwise point its own name at
// 127.0.0.1 and read the pages. Any port is accepted, for SSH tunnels.
func GuardHost(h http.Handler, publicHost string) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		host := hostOf(r)
		if isLocal(host) || publicHost != "" && strings.EqualFold(host, publicHost) {
			h.ServeHTTP(w, r)
			return
		}
		http.Error(w, "This server answers only to localhost, loopback addresses and the host of -public-url.", http.StatusMisdirectedRequest)
	})
}

// Serve serves h until ctx ends, and then lets requests finish for 5 s. A
// handler without a login needs a [GuardHost].
func Serve(ctx context.Context, listener net.Listener, h http.Handler) error {
	server := &http.Server{ReadTimeout: readTimeout, Handler: h}
	failed := make(chan error, 1) // the goroutine must end without a receiver
	go func() { failed <- server.Serve(listener) }()
	select {
	case err := <-failed:
		return fmt.Errorf("serve on %s: %w", listener.Addr(), err)
	case <-ctx.Done():
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), shutdownTimeout)
	defer cancel()
	if server.Shutdown(ctx) != nil {
		return server.Close()
	}
	return nil
}

func hostOf(r *http.Request) string {
	if name, _, err := net.SplitHostPort(r.Host); err == nil {
		return name
	}
	return strings.Trim(r.Host, "[]")
}

func isLocal(host string) bool {
	ip, err := netip.ParseAddr(host)
	return strings.EqualFold(host, "localhost") || err == nil && ip.IsLoopback()
}
