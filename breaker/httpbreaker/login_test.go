package httpbreaker_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/breaker"
	"github.com/semel-go/semel/breaker/httpbreaker"
	"github.com/semel-go/semel/internal/provider/request"
)

type bearer struct {
	text    string
	expires time.Time
}

func (b bearer) Valid() bool                     { return time.Now().Before(b.expires) }
func (b bearer) SetAuthHeader(req *http.Request) { req.Header.Set("Authorization", b.text) }

// gatekeeper is a base transport that refuses the token revoked, and a login whose tokens last an hour.
type gatekeeper struct {
	revoked string
	logins  atomic.Int64

	mu   sync.Mutex // guards seen
	seen []string   // the token and the body of each request
}

func (g *gatekeeper) RoundTrip(req *http.Request) (*http.Response, error) {
	var body []byte
	if req.Body != nil {
		body, _ = io.ReadAll(req.Body)
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	token, status := req.Header.Get("Authorization"), http.StatusOK
	g.seen = append(g.seen, token+string(body))
	if token != "" && token == g.revoked {
		status = http.StatusUnauthorized
	}
	return &http.Response{StatusCode: status, Body: http.NoBody}, nil
}

func (g *gatekeeper) login(_ context.Context, name string) (httpbreaker.Token, error) {
	return bearer{fmt.Sprint(name, "#", g.logins.Add(1)), time.Now().Add(time.Hour)}, nil
}

func (g *gatekeeper) transport(cfg httpbreaker.Config) *httpbreaker.Transport {
	cfg.Base, cfg.Logger = g, slog.New(slog.DiscardHandler)
	if cfg.Login == nil {
		cfg.Login = g.login
	}
	if cfg.TokenHosts == nil {
		cfg.TokenHosts = []string{"a.invalid", "b.invalid"}
	}
	return httpbreaker.New(cfg)
}

func postTo(ctx context.Context, transport *httpbreaker.Transport, url string, body io.Reader) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, url, body)
	if err != nil {
		return err
	}
	resp, err := transport.Client().Do(req)
	if err != nil {
		return err
	}
	defer func() { _ = resp.Body.Close() }()
	if len(req.Header)+len(resp.Request.Header) > 0 {
		return errors.New("the caller can see the token")
	}
	return httpbreaker.Check(resp)
}

// A response can link to any host, and a client follows that link through the same transport.
func TestLogin_OnlyNamedHostsGetTheToken(t *testing.T) {
	t.Parallel()

	for url, want := range map[string]bool{
		"https://a.invalid/parcels": true, "https://A.invalid:443": true, "http://b.invalid:8080/labels": true,
		"http://a.invalid": false, "https://a.invalid:8443": false, "https://files.a.invalid": false,
		"https://a.invalid.other.invalid": false, "https://b.invalid:8080": false, "http://b.invalid": false,
	} {
		g := &gatekeeper{}

		require.NoError(t, postTo(t.Context(), g.transport(httpbreaker.Config{TokenHosts: []string{"a.invalid", "http://b.invalid:8080/v1"}}), url, nil))

		require.Equal(t, want, g.seen[0] != "", url)
	}
}

func TestLogin_NeedsTokenHosts(t *testing.T) {
	t.Parallel()

	login := (&gatekeeper{}).login
	for _, cfg := range []httpbreaker.Config{
		{Login: login},
		{TokenHosts: []string{"a.invalid"}},
		{Login: login, TokenHosts: []string{""}},
		{Login: login, TokenHosts: []string{"*.a.invalid"}},
		{Login: login, TokenHosts: []string{"ftp://a.invalid"}},
	} {
		require.Panics(t, func() { httpbreaker.New(cfg) }, "%q", cfg.TokenHosts)
	}
}

// Concurrent requests share one slow login, and its token until that expires. Each name has its own token, even
// beyond MaxBreakers.
func TestLogin_KeepsTheToken(t *testing.T) {
	t.Parallel()

	synctest.Test(t, func(t *testing.T) {
		g := &gatekeeper{}
		transport := g.transport(httpbreaker.Config{
			MaxBreakers: 1, TokenHosts: []string{"a.invalid", "b.invalid", "c.invalid"},
			Login: func(ctx context.Context, name string) (httpbreaker.Token, error) {
				time.Sleep(time.Second)
				return g.login(ctx, name)
			},
		})
		transport.Breaker("a.invalid")
		var requests sync.WaitGroup
		for range 3 {
			requests.Go(func() { _ = postTo(t.Context(), transport, "https://a.invalid", nil) })
		}
		requests.Wait()

		for _, host := range []string{"b", "c", "a"} {
			require.NoError(t, postTo(t.Context(), transport, "https://"+host+".invalid", nil))
		}
		time.Sleep(time.Hour)
		require.NoError(t, postTo(t.Context(), transport, "https://a.invalid", nil))

		require.Equal(t, "a.invalid#1 a.invalid#1 a.invalid#1 b.invalid#2 c.invalid#3 a.invalid#1 a.invalid#4", strings.Join(g.seen, " "))
	})
}

// After a 401 the request is resent with its body. If that cannot be read again, the request counts as not sent, and
// the next one has a new token.
func TestLogin_ResendsAfterA401(t *testing.T) {
	t.Parallel()

	synctest.Test(t, func(t *testing.T) {
		g := &gatekeeper{revoked: "a.invalid#1"}
		transport := g.transport(httpbreaker.Config{})
		require.NoError(t, postTo(t.Context(), transport, "https://a.invalid", strings.NewReader(" x")))

		g.revoked = "a.invalid#2"
		err := postTo(t.Context(), transport, "https://a.invalid", io.LimitReader(strings.NewReader(" y"), 2))
		require.True(t, request.IsNotSent(err), err)
		require.NoError(t, postTo(t.Context(), transport, "https://a.invalid", strings.NewReader(" y")))

		require.Equal(t, []string{"a.invalid#1 x", "a.invalid#2 x", "a.invalid#2 y", "a.invalid#3 y"}, g.seen)
	})
}

// A login fails in some way. Nothing is sent, the error has no secret, and the open breaker allows no further login.
func TestLogin_Fails(t *testing.T) {
	t.Parallel()

	for name, fail := range map[string]func(ctx context.Context) error{
		"Error":   func(context.Context) error { return errors.New("response: secret-42") },
		"NoToken": func(context.Context) error { return nil },
		"Panic":   func(context.Context) error { panic("secret-42") },
		"Hangs":   func(ctx context.Context) error { <-ctx.Done(); return ctx.Err() },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			synctest.Test(t, func(t *testing.T) {
				g := &gatekeeper{}
				transport := g.transport(httpbreaker.Config{Login: func(ctx context.Context, _ string) (httpbreaker.Token, error) {
					g.logins.Add(1)
					return nil, fail(ctx)
				}})

				for range 10 {
					err := postTo(t.Context(), transport, "https://a.invalid", nil)
					require.True(t, request.IsNotSent(err), err)
					require.NotContains(t, err.Error(), "secret-42")
				}

				require.Equal(t, breaker.Open, transport.Breaker("a.invalid").State())
				require.LessOrEqual(t, g.logins.Load(), int64(3))
				require.Empty(t, g.seen)
				time.Sleep(time.Minute) // a hanging login ends
			})
		})
	}
}

// A login takes longer than a request waits for it. It goes on, and serves the next request.
func TestLogin_Slow(t *testing.T) {
	t.Parallel()

	synctest.Test(t, func(t *testing.T) {
		g := &gatekeeper{}
		transport := g.transport(httpbreaker.Config{Login: func(ctx context.Context, name string) (httpbreaker.Token, error) {
			time.Sleep(4 * time.Second)
			return g.login(ctx, name)
		}})

		require.True(t, request.IsNotSent(postTo(t.Context(), transport, "https://a.invalid", nil)))
		require.NoError(t, postTo(t.Context(), transport, "https://a.invalid", nil))

		require.Equal(t, []string{"a.invalid#1"}, g.seen)
	})
}

// Login sends its request through the transport that waits for it, to a host that needs the token.
func TestLogin_ThroughItsOwnTransport(t *testing.T) {
	t.Parallel()

	g := &gatekeeper{}
	var transport *httpbreaker.Transport
	transport = g.transport(httpbreaker.Config{MaxConcurrent: 1, Login: func(ctx context.Context, name string) (httpbreaker.Token, error) {
		req, err := http.NewRequestWithContext(ctx, http.MethodPost, "https://a.invalid/login", strings.NewReader("login"))
		if err != nil {
			return nil, err
		}
		resp, err := transport.Client().Do(req)
		if err != nil {
			return nil, err
		}
		_ = resp.Body.Close()
		return g.login(ctx, name)
	}})

	require.NoError(t, postTo(t.Context(), transport, "https://a.invalid", nil))

	require.Equal(t, []string{"login", "a.invalid#1"}, g.seen)
}
