package calls_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/breaker/httpbreaker"
	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/handler"
)

// refusingHost gets the requests for the path /refused. The client of a bank never connects to it.
const refusingHost = "refuses.invalid:443"

// bank is a provider whose response depends on the path: /lost, /cut, /504, /422, or any other for a success.
type bank struct {
	*httptest.Server
	client *http.Client

	mu       sync.Mutex // guards received
	received []string
}

func newBank(t *testing.T, http2, hasBreaker bool) *bank {
	t.Helper()
	p := &bank{}
	p.Server = httptest.NewUnstartedServer(p)
	p.EnableHTTP2, p.Config.ErrorLog = http2, slog.NewLogLogger(slog.DiscardHandler, slog.LevelError)
	p.StartTLS()
	t.Cleanup(p.Close)
	p.client = p.Client()
	base, _ := p.client.Transport.(*http.Transport)
	base.DialContext = func(ctx context.Context, network, address string) (net.Conn, error) {
		if address == refusingHost {
			return nil, &net.OpError{Op: "dial", Net: network, Err: syscall.ECONNREFUSED}
		}
		return (&net.Dialer{}).DialContext(ctx, network, address)
	}
	if hasBreaker {
		p.client = httpbreaker.New(httpbreaker.Config{Base: base, Logger: slog.New(slog.DiscardHandler)}).Client()
	}
	return p
}

func (p *bank) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	p.mu.Lock()
	p.received = append(p.received, r.Method+" "+r.URL.Path)
	p.mu.Unlock()
	switch r.URL.Path {
	case "/lost":
		panic(http.ErrAbortHandler)
	case "/cut":
		w.Header().Set("Content-Length", "10")
	case "/504":
		w.WriteHeader(http.StatusGatewayTimeout)
	case "/422":
		w.WriteHeader(http.StatusUnprocessableEntity)
	}
}

// requests closes the server, so that no request is in transit, and returns those that it has received.
func (p *bank) requests() []string {
	p.Close()
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.received
}

// sends returns a function that sends requests such as "POST /lost" without the key. Like an SDK with
// retries, it continues after an error, and returns only the last one.
func (p *bank) sends(requests ...string) calls.Func {
	return func(ctx context.Context, _ string) (_ []byte, err error) {
		for _, request := range requests {
			err = p.send(ctx, request)
		}
		return nil, err
	}
}

func (p *bank) send(ctx context.Context, request string) error {
	method, path, _ := strings.Cut(request, " ")
	url := p.URL + path
	if path == "/refused" {
		url = "https://" + refusingHost
	}
	req, err := http.NewRequestWithContext(ctx, method, url, http.NoBody)
	if err != nil {
		return err
	}
	resp, err := p.client.Do(req)
	if err != nil {
		return err
	}
	defer func() { _ = resp.Body.Close() }()
	if err := httpbreaker.Check(resp); err != nil {
		return err
	}
	_, err = io.Copy(io.Discard, resp.Body)
	return err
}

// Without keys, an SDK resends a request after a 5xx or a lost response. The provider may have executed a
// write or a GET, so it must get no further one. Other sequences of requests are sent in full.
func TestDo_RefusesAResend(t *testing.T) {
	t.Parallel()

	keyless := calls.Options{KeyTTL: calls.NoKeys}
	searchable := calls.Options{AskFirst: true, WasItDone: func(context.Context, calls.Call) ([]byte, calls.Answer, error) {
		return nil, calls.No, nil
	}}
	tests := []struct {
		name      string
		ownClient bool
		opts      calls.Options
		requests  []string
		refused   bool // the last request is not sent
	}{
		{name: "After504", opts: keyless, requests: []string{"POST /504", "POST /ok"}, refused: true},
		{name: "AfterLostResponse", opts: keyless, requests: []string{"POST /lost", "POST /ok"}, refused: true},
		{name: "AfterCutBody", opts: keyless, requests: []string{"POST /cut", "POST /ok"}, refused: true},
		{name: "AfterALookup", opts: keyless, requests: []string{"POST /lost", "GET /ok", "POST /ok"}, refused: true},
		{name: "AskFirst", opts: searchable, requests: []string{"POST /504", "POST /ok"}, refused: true},
		{name: "KeyNotSent", opts: calls.Stripe(), requests: []string{"POST /504", "POST /ok"}, refused: true},
		{name: "Token", opts: keyless, requests: []string{"POST /token", "POST /ok"}},
		{name: "AfterRefusal", opts: keyless, requests: []string{"POST /422", "POST /ok"}},
		{name: "FailedRead", opts: keyless, requests: []string{"GET /504", "POST /ok"}},
		{name: "ReadAfter504", opts: keyless, requests: []string{"GET /504", "GET /ok"}, refused: true},
		{name: "ReadAfterLostRead", opts: keyless, requests: []string{"GET /lost", "GET /ok"}, refused: true},
		{name: "ReadWithKeys", opts: calls.Stripe(), requests: []string{"GET /504", "GET /ok"}},
		{name: "Lookup", opts: keyless, requests: []string{"POST /lost", "GET /ok"}},
		{name: "WithKeys", opts: calls.Options{KeyTTL: hour, KeyInBody: true}, requests: []string{"POST /504", "POST /ok"}},

		{name: "OwnClient", ownClient: true, opts: keyless, requests: []string{"POST /lost", "POST /ok"}, refused: true},
		{name: "OwnClientKeyNotSent", ownClient: true, opts: calls.Stripe(), requests: []string{"POST /lost", "POST /ok"}, refused: true},
		{name: "OwnClientToken", ownClient: true, opts: keyless, requests: []string{"POST /token", "POST /ok"}},
		{name: "OwnClientFailedRead", ownClient: true, opts: keyless, requests: []string{"GET /lost", "POST /ok"}},
		{name: "OwnClientWithKeys", ownClient: true, opts: calls.Options{KeyTTL: hour, KeyInBody: true}, requests: []string{"POST /lost", "POST /ok"}},
	}
	for _, tt := range tests {
		for protocol, http2 := range map[string]bool{"HTTP1": false, "HTTP2": true} {
			t.Run(tt.name+"/"+protocol, func(t *testing.T) {
				t.Parallel()

				b, p := setup(t), newBank(t, http2, !tt.ownClient)

				_, err := b.doWith(t, p.sends(tt.requests...), tt.opts)

				if !tt.refused {
					require.NoError(t, err)
					require.Subset(t, p.requests(), tt.requests)
					return
				}
				require.ErrorContains(t, err, "a further request was not sent")
				require.Equal(t, tt.requests[:len(tt.requests)-1], p.requests())
				require.Equal(t, "started", b.row(t).State)
			})
		}
	}
}

// slowToClose lets net/http write a request before the cancellation has closed its connection.
type slowToClose struct{ net.Conn }

func (c slowToClose) Close() error {
	time.Sleep(5 * time.Millisecond)
	return c.Conn.Close()
}

// An SDK's own client has an idle connection when it resends. net/http then chooses at random between that
// connection and the cancelled context. The resend must never arrive.
func TestDo_RefusesAResendOverAnIdleConnection(t *testing.T) {
	t.Parallel()

	b, flaky, p := setup(t), newBank(t, false, false), &bank{}
	p.Server = httptest.NewServer(p)
	t.Cleanup(p.Close)
	p.client = &http.Client{Transport: &http.Transport{DialContext: func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := (&net.Dialer{}).DialContext(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return slowToClose{conn}, nil
	}}}
	t.Cleanup(p.client.CloseIdleConnections)
	for i := range 20 {
		b.msg = &handler.Message{ID: fmt.Sprint("evt_", i)}
		require.NoError(t, p.send(t.Context(), "GET /ok"))

		_, err := b.doWith(t, func(ctx context.Context, _ string) ([]byte, error) {
			return nil, errors.Join(flaky.send(ctx, "POST /lost"), p.send(ctx, "POST /resend"))
		}, calls.Options{KeyTTL: calls.NoKeys})

		require.Error(t, err)
	}
	require.NotContains(t, p.requests(), "POST /resend")
}

// The key travels in the body. An SDK resends a request whose response was lost, and the provider refuses that
// as a duplicate. A new key would charge again, so the call must not count as failed.
func TestDo_ResendWithKeyInBodyIsRefused(t *testing.T) {
	t.Parallel()

	b, p := setup(t), newBank(t, false, true)

	_, err := b.doWith(t, p.sends("POST /lost", "POST /422"), calls.Options{KeyTTL: hour, KeyInBody: true})

	require.ErrorIs(t, err, handler.ErrCallUnknown)
}

// The key travels in the body, and a charge succeeds. The failure of a later read says nothing about that
// charge, so the call must count neither as failed nor as unsent. Either could lead to a new key.
func TestDo_ReadFailsAfterKeyInBody(t *testing.T) {
	t.Parallel()

	for read, want := range map[string]string{"GET /422": "unknown", "GET /refused": "started"} {
		b, p := setup(t), newBank(t, false, true)

		_, err := b.doWith(t, p.sends("POST /ok", read), calls.Options{KeyTTL: hour, KeyInBody: true})

		require.Error(t, err)
		require.Equal(t, want, b.row(t).State, read)
	}
}
