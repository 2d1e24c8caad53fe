package webhook_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/webhook"
)

// The endpoint reads a request and drops the connection. The message fails and
// is sent only once. By default, net/http would resend a request with an
// Idempotency-Key on a reused connection.
func TestPublisher_Dropped(t *testing.T) {
	t.Parallel()

	var drop atomic.Bool
	e := listen(t, func(w http.ResponseWriter, _ *http.Request) {
		if drop.Load() {
			conn, _, err := w.(http.Hijacker).Hijack()
			if err == nil {
				_ = conn.Close()
			}
		}
	})
	p := sender(t, e.URL, webhook.PublisherConfig{})
	require.NoError(t, publish(t, p, numbered(1)))
	drop.Store(true)

	for n := range 10 {
		err := publish(t, p, numbered(2))
		require.ErrorContains(t, err, `publish message "evt_2": POST 127.0.0.1`)
		require.False(t, handler.IsPermanent(err))
		require.False(t, handler.IsUnavailable(err), "one message that fails says nothing about the endpoint: %v", err)
		require.Len(t, e.seen(), n+2, "nothing is sent twice")
	}
}

// If the endpoint hangs, the request times out before the attempt does. The
// relay therefore counts a failed attempt and not an outage.
func TestPublisher_Hangs(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	e := listen(t, func(_ http.ResponseWriter, r *http.Request) {
		if r.Header.Get("message-id") != "evt_1" {
			<-r.Context().Done()
		}
	})
	for name, attempt := range map[string]struct{ request, attempt time.Duration }{
		"RequestTimeout": {request: time.Second, attempt: testTimeout},
		"AttemptTimeout": {request: testTimeout, attempt: time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			p := sender(t, e.URL, webhook.PublisherConfig{RequestTimeout: attempt.request})
			testkit.AwaitWithin(t, "a connected publisher", testTimeout, func() bool { return publish(t, p, numbered(1)) == nil })
			sent := &handler.Message{ID: name, Payload: []byte(body)}
			var err error
			testkit.AwaitWithin(t, "a request that times out at the endpoint", testTimeout, func() bool { // repeat until the request reaches the endpoint
				ctx, cancel := context.WithTimeout(t.Context(), attempt.attempt)
				defer cancel()
				err = p.Publish(ctx, []*handler.Message{sent})[0]
				for _, r := range e.seen() {
					if r.Header.Get("message-id") == name {
						// On a loaded machine, the caller's deadline can pass before the publisher reacts to its own.
						return !errors.Is(err, context.DeadlineExceeded)
					}
				}
				return false
			})

			require.ErrorContains(t, err, "no complete response in ")
			require.False(t, handler.IsPermanent(err))
			require.False(t, handler.IsUnavailable(err), "%v", err)
		})
	}
}

// After a refused connection or an untrusted certificate, nothing was sent.
// That is an outage for any message.
func TestPublisher_NotConnected(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	closed := httptest.NewServer(nil)
	closed.Close()
	unknown := httptest.NewUnstartedServer(nil)
	unknown.Config.ErrorLog = slog.NewLogLogger(slog.DiscardHandler, slog.LevelError)
	unknown.StartTLS()
	t.Cleanup(unknown.Close)
	for name, to := range map[string]string{"Refused": closed.URL, "Certificate": unknown.URL} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			p := sender(t, to+"/?hunter2", webhook.PublisherConfig{})
			for range 5 {
				err := publish(t, p, numbered(1))
				require.True(t, handler.IsUnavailable(err), "%v", err)
				require.False(t, handler.IsPermanent(err))
				require.NotContains(t, err.Error(), "hunter2")
			}
		})
	}
}

// A custom Transport works over TLS with HTTP/1.1 and HTTP/2.
func TestPublisher_TLS(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for _, http2 := range []bool{false, true} {
		t.Run(fmt.Sprintf("HTTP2=%t", http2), func(t *testing.T) {
			t.Parallel()

			hook := setup(t, webhook.StandardWebhooks(senderSecret), webhook.Config{Clock: time.Now})
			server := httptest.NewUnstartedServer(hook)
			server.EnableHTTP2 = http2
			server.StartTLS()
			t.Cleanup(server.Close)
			p := sender(t, server.URL, webhook.PublisherConfig{Transport: server.Client().Transport})

			for n := range 3 {
				require.NoError(t, publish(t, p, numbered(n)))
			}
			require.Len(t, hook.store.stored(), 3)
		})
	}
}

// Connections are reused after both successes and failures.
func TestPublisher_ConnectionReused(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	var connections, requests atomic.Int64
	e := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		status([]int{200, 500, 200, 400}[requests.Add(1)%4])(w, r)
	}))
	e.Config.ConnState = func(_ net.Conn, state http.ConnState) {
		if state == http.StateNew {
			connections.Add(1)
		}
	}
	e.Start()
	t.Cleanup(e.Close)
	p := sender(t, e.URL, webhook.PublisherConfig{})

	for n := range 20 {
		_ = publish(t, p, numbered(n))
	}

	require.Equal(t, int64(20), requests.Load())
	require.Equal(t, int64(1), connections.Load())
}
