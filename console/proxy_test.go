package console_test

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/console"
	"github.com/semel-go/semel/internal/operator/login"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/consoletest"
	"github.com/semel-go/semel/internal/testkit/services"
)

// proxy replaces the Host header, as nginx does by default.
type proxy struct {
	*httptest.Server
	mux *http.ServeMux
	log testkit.Log
}

func newProxy(t *testing.T, start func(http.Handler) *httptest.Server) *proxy {
	t.Helper()
	p := &proxy{mux: http.NewServeMux()}
	p.Server = start(p.mux)
	t.Cleanup(p.Close)
	return p
}

func (p *proxy) forward(t *testing.T, strip string, h http.Handler) {
	t.Helper()
	backend := httptest.NewServer(h)
	t.Cleanup(backend.Close)
	target, err := url.Parse(backend.URL)
	require.NoError(t, err)
	p.mux.Handle("/", http.StripPrefix(strip, &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) { r.SetURL(target) }}))
}

func (p *proxy) console(t *testing.T, s *consoletest.Service, cfg console.Config) *console.Handler {
	t.Helper()
	cfg.Schema, cfg.Logger = s.Schema, p.log.Logger(slog.LevelInfo)
	h := console.New(s.Pool, cfg)
	t.Cleanup(h.Close)
	return h
}

// submit presses a button as a browser does on plain HTTP: with Origin, but without Sec-Fetch-Site.
func (p *proxy) submit(on *page, label string, fields ...string) *page {
	action, values := on.form(label, fields...)
	return on.do(http.MethodPost, action, values, "Origin", p.URL)
}

// Behind a proxy that changes the Host header, each POST was refused.
// The page blamed the cookies, and nothing was logged.
func TestProxy_RefusalNamesTheSetting(t *testing.T) {
	t.Parallel()

	s := consoletest.New(t, nil)
	s.KillOrders(t, 1, 1)

	for public, want := range map[string]string{"": "a proxy that changes the Host header", "http://other.example": "did not come from http://other.example/"} {
		p := newProxy(t, httptest.NewServer)
		p.forward(t, "", p.console(t, s, console.Config{Authorize: consoletest.Authorize, PublicURL: public}))

		p.submit(visit(t, p.URL+"/ann/").get("message?letter=1"), "Discard 1").says(http.StatusForbidden, want, "-public-url", "Config.PublicURL")

		require.True(t, p.log.Has("console refused a form from another origin", p.URL, "-public-url"), p.log.String())
	}
	require.Zero(t, s.Count(t, `SELECT count(*) FROM decisions`))
}

func TestProxy_PublicURL(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	tests := []struct {
		name, prefix, strip string
		start               func(http.Handler) *httptest.Server
	}{
		{name: "Plain", start: httptest.NewServer},
		{name: "TLSWithPrefix", prefix: "/ops/semel", start: httptest.NewTLSServer},
		{name: "StrippedPrefixNamedLikeAPage", prefix: "/outbox", strip: "/outbox", start: httptest.NewTLSServer},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			s, p := consoletest.New(t, nil), newProxy(t, tt.start)
			s.KillOrders(t, 1, 1)
			public := p.URL + tt.prefix
			p.forward(t, tt.strip, consoletest.Login(t, public).Wrap(p.console(t, s, console.Config{Authorize: login.Access, PublicURL: public})))
			ann := visit(t, public)
			cookies := &cookieLog{CookieJar: ann.client.Jar}
			ann.client.Transport, ann.client.Jar = p.Client().Transport, cookies
			if tt.strip == "" {
				require.Equal(t, public+"/", ann.get("").resolve("./"), "without its slash")
			}

			letter := p.submit(ann.get("/message?letter=1"), "Sign in", "name", "ann", "password", consoletest.Password)
			action, values := letter.form("Discard 1")
			ann.do(http.MethodPost, action, values, "Origin", "https://other.example").says(http.StatusForbidden, "did not come from "+public)
			ann.do(http.MethodPost, action, nil, "Origin", p.URL).says(http.StatusForbidden, "the form is not valid")
			require.True(t, p.log.Has("console refused a form without a valid token"))
			done := p.submit(letter, "Discard 1").says(http.StatusOK, "ann discarded it")

			require.Equal(t, tt.prefix+"/outbox", done.follow("Outbox").says(http.StatusOK).url.Path)
			if tt.strip == "" {
				require.Equal(t, public+"/", ann.get("").says(http.StatusOK).resolve("./"))
			}
			require.Len(t, cookies.set, 3)
			for _, cookie := range cookies.set {
				require.Equal(t, p.TLS != nil, cookie.Secure, cookie.Name)
			}
			p.submit(done, "Sign out").says(http.StatusUnauthorized, "Sign in")
		})
	}
}

// cookieLog remembers the attributes of cookies, which a jar does not return.
type cookieLog struct {
	http.CookieJar
	set []*http.Cookie
}

func (c *cookieLog) SetCookies(u *url.URL, cookies []*http.Cookie) {
	c.set = append(c.set, cookies...)
	c.CookieJar.SetCookies(u, cookies)
}

func TestProxy_InvalidPublicURL(t *testing.T) {
	t.Parallel()

	_, address := serve(t, nil, console.Config{Authorize: consoletest.Authorize, PublicURL: "ops.example"})

	visit(t, address+"/ann/").get("").says(http.StatusInternalServerError, "Config.PublicURL: not an address")
}
