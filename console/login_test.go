package console_test

import (
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/console"
	"github.com/semel-go/semel/internal/operator/login"
	"github.com/semel-go/semel/internal/testkit/consoletest"
	"github.com/semel-go/semel/internal/testkit/services"
)

// everyRoute returns the method of each route. It tries each word that the
// package's source quotes, so a new route needs no entry in a list.
func everyRoute(t *testing.T, h *console.Handler) map[string]string {
	t.Helper()
	files, err := filepath.Glob("*.go")
	require.NoError(t, err)
	routes, quoted := map[string]string{}, regexp.MustCompile(`"([\w.-]*)"`)
	for _, file := range files {
		source, err := os.ReadFile(file)
		require.NoError(t, err)
		for _, word := range quoted.FindAllStringSubmatch(string(source), -1) {
			if method := h.Method(word[1]); method != "" {
				routes[word[1]] = method
			}
		}
	}
	require.Subset(t, slices.Collect(maps.Keys(routes)), append(actions[:], "", "job"))
	return routes
}

// setupLogin returns a console with one of each incident, behind a login.
func setupLogin(t *testing.T, wrap func(http.Handler) http.Handler) *testBundle {
	t.Helper()
	b := &testBundle{Service: consoletest.New(t, nil)}
	b.KillOrders(t, 1, 2)
	b.LoseAnswer(t, 3)
	b.Quarantine(t, "order-4", "too large")
	_, err := b.Inbox.Store(t.Context(), consoletest.Order(5))
	require.NoError(t, err)
	b.handler, _ = serve(t, b.Pool, console.Config{Schema: b.Schema, Title: "shipping", Authorize: login.Access})
	server := httptest.NewServer(wrap(b.handler))
	t.Cleanup(server.Close)
	b.url = server.URL + "/"
	return b
}

// tables returns the rows of all tables as text. It omits the activity, which the
// consumer writes on a timer, and the derived groups, which any reader may refresh.
func (b *testBundle) tables(t *testing.T) (rows string) {
	t.Helper()
	require.NoError(t, b.Pool.QueryRow(t.Context(), `
		SELECT string_agg(query_to_xml(format('SELECT t::text FROM %I.%I t ORDER BY 1', schemaname, tablename), false, false, '')::text, '' ORDER BY tablename)
		FROM pg_tables
		WHERE schemaname = $1 AND tablename !~ '^activity_|^dead_letter_(changes|backlog|entries|kinds|groups|minutes)$'`, b.Schema).Scan(&rows))
	return rows
}

// anyObject holds parameters that make most routes find something.
const anyObject = "?letter=1&q=order-1&consumer=shipping&do=replay"

func headerLogin(proxy string) *login.Header {
	return &login.Header{Name: "X-User", Proxies: []netip.Prefix{netip.MustParsePrefix(proxy)}, Actors: []string{"ann"}, Logger: slog.New(slog.DiscardHandler)}
}

func TestLogin_AnonymousSeesNothingOnAnyRoute(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	tests := []struct {
		name   string
		wrap   func(http.Handler) http.Handler
		status int
	}{
		{"Form", consoletest.Login(t, "").Wrap, http.StatusUnauthorized},
		{"UntrustedHeader", headerLogin("127.0.0.2/32").Wrap, http.StatusForbidden},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setupLogin(t, tt.wrap)
			before, stranger := b.tables(t), visit(t, b.url)

			for route := range everyRoute(t, b.handler) {
				for _, method := range []string{http.MethodGet, http.MethodHead, http.MethodPost, http.MethodPut, http.MethodOptions} {
					for _, path := range []string{route, "style.css/" + route, "sign-in/../" + route, "icon.svg%2f" + route} {
						p := stranger.do(method, b.url+path+anyObject, nil, "X-User", "ann", "Cookie", "semel_session=guess").says(tt.status)
						require.NotRegexp(t, `shipping|order-|secret|carrier`, textOf(p.html), path)
					}
				}
			}
			require.Equal(t, before, b.tables(t))
		})
	}
}

func TestLogin_ViewerSeesNoPayloadAndChangesNothingOnAnyRoute(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	tests := []struct {
		name  string
		wrap  func(http.Handler) http.Handler
		enter func(v *visitor, name string)
	}{
		{"Form", consoletest.Login(t, "").Wrap, func(v *visitor, name string) {
			v.get("").press("Sign in", "name", name, "password", consoletest.Password)
		}},
		{"Header", headerLogin("127.0.0.1/32").Wrap, func(v *visitor, name string) { v.client.Transport = userHeader(name) }},
	}
	for _, tt := range services.Sample(tests, 1) {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setupLogin(t, tt.wrap)
			before, vera, ann := b.tables(t), visit(t, b.url), visit(t, b.url)
			tt.enter(vera, "vera")
			_, valid := vera.get("message?letter=1").says(http.StatusOK, "Signed in as vera").form("Replay 1")

			links := map[string]bool{}
			for route, method := range everyRoute(t, b.handler) {
				if method == http.MethodPost {
					vera.do(method, b.url+route+anyObject, valid).says(http.StatusForbidden, "You do not have permission to do this")
					vera.get(route + anyObject + "&" + valid.Encode()).says(http.StatusMethodNotAllowed)
					continue
				}
				vera.do(http.MethodPost, b.url+route+anyObject, valid).says(http.StatusMethodNotAllowed)
				p := vera.get(route)
				links[b.url+route], links[b.url+route+anyObject] = true, true
				for _, link := range anchor.FindAllStringSubmatch(p.html, -1) {
					links[p.resolve(link[1])] = true
				}
			}
			for link := range links {
				require.Contains(t, link, b.url)
				require.NotContains(t, vera.do(http.MethodGet, link, nil).html, "secret", link)
			}
			require.Equal(t, before, b.tables(t))

			tt.enter(ann, "ann")
			ann.get("message?letter=1").press("Show payload").says(http.StatusOK, "secret-1")
			ann.get("message?letter=1").press("Discard 1").says(http.StatusOK, "ann discarded it")
			require.NotEqual(t, before, b.tables(t))
			require.EqualValues(t, 2, b.Count(t, `SELECT count(*) FROM decisions WHERE decided_by = 'ann'`))
		})
	}
}

// userHeader is the transport of a proxy that has signed this user in.
type userHeader string

func (name userHeader) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	r.Header.Set("X-User", string(name))
	return http.DefaultTransport.RoundTrip(r)
}
