package console_test

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/console"
	"github.com/semel-go/semel/internal/testkit/consoletest"
	"github.com/semel-go/semel/internal/testkit/services"
)

var (
	pages   = [...]string{"", "dead", "cause?id=0123456789ab", "message?letter=1", "message?q=order-1", "outbox", "calls", "decisions"}
	actions = [...]string{"start-job", "stop-job", "continue-job", "decide-letter", "decide-event", "decide-call", "payload", "download", "edit", "error-body", "call-response"}
)

// The page is opened without credentials. The handler refuses each page
// and each action, and reveals no data.
func TestHandler_ClosedByDefault(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.KillOrders(t, 1, 1)
	_, closed := serve(t, b.Pool, console.Config{Schema: b.Schema, Title: "shipping"})

	for _, v := range []*visitor{visit(t, closed+"/ann/"), b.visit(t, "guest")} {
		for _, path := range pages {
			p := v.get(path).says(http.StatusForbidden, "You do not have permission to see this page")
			require.NotContains(t, p.html, "shipping")
		}
		for _, path := range actions {
			v.do(http.MethodPost, v.base+path, nil).says(http.StatusForbidden, "You do not have permission to see this page")
		}
		require.Equal(t, http.StatusOK, v.get("style.css").status)
	}
}

func TestHandler_Rights(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	b.KillOrders(t, 1, 1)
	_, nameless := serve(t, b.Pool, console.Config{Schema: b.Schema, Authorize: func(*http.Request) console.Access {
		return console.Access{View: true, Payloads: true, Decide: true}
	}})
	send := func(v *visitor, path string) *page {
		_, values := v.get("message?letter=1").form("Replay 1")
		return v.do(http.MethodPost, v.base+path+"?letter=1&do=replay", values)
	}

	for _, v := range []*visitor{b.visit(t, "viewer"), visit(t, nameless+"/")} {
		p := v.get("message?letter=1").says(http.StatusOK, "You have read-only access", "You do not have permission to see payloads")
		require.Contains(t, p.html, "disabled>Replay 1 message")
		for _, path := range actions {
			send(v, path).says(http.StatusForbidden, "You do not have permission to do this")
		}
	}
	for _, path := range []string{"payload", "download", "edit", "error-body"} {
		send(b.visit(t, "decider"), path).says(http.StatusForbidden, "You do not have permission to do this")
	}
	require.Zero(t, b.Count(t, `SELECT count(*) FROM decisions`))
	send(b.visit(t, "decider"), "decide-letter").says(http.StatusOK, "decider replayed it")
}

// Another site sends a POST. Without the token of this browser and this
// operator, or from another origin, nothing changes.
func TestHandler_Token(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.KillOrders(t, 1, 1)
	ann := b.visit(t, "ann")
	action, values := ann.get("message?letter=1").form("Discard 1")
	_, otherBrowser := b.visit(t, "ann").get("message?letter=1").form("Discard 1")
	const refused = "the form is not valid"

	ann.do(http.MethodPost, action, url.Values{"seen": values["seen"]}).says(http.StatusForbidden, refused)
	ann.do(http.MethodPost, action, otherBrowser).says(http.StatusForbidden, refused)
	b.visit(t, "ann").do(http.MethodPost, action, values).says(http.StatusForbidden, refused)
	ann.do(http.MethodPost, action, values, "Sec-Fetch-Site", "same-site").says(http.StatusForbidden, refused)
	ann.do(http.MethodPost, action, values, "Origin", "https://other.example").says(http.StatusForbidden, refused)
	ann.do(http.MethodGet, action+"&"+values.Encode(), nil).says(http.StatusMethodNotAllowed)
	cookie := ann.client.Jar.Cookies(ann.get("").url)[0].String()
	b.visit(t, "ben").do(http.MethodPost, strings.Replace(action, "/ann/", "/ben/", 1), values, "Cookie", cookie).says(http.StatusForbidden, refused)
	require.Zero(t, b.Count(t, `SELECT count(*) FROM decisions`))

	_, replica := serve(t, b.Pool, console.Config{Schema: b.Schema, Authorize: consoletest.Authorize})
	ann.do(http.MethodPost, strings.Replace(action, b.url, replica, 1), values).says(http.StatusOK, "ann discarded it")
}

func TestHandler_Prefix(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	b.KillOrders(t, 1, 1)
	mux := http.NewServeMux()
	mux.Handle("/ann/whole/", b.handler)
	mux.Handle("/ann/", http.StripPrefix("/ann/stripped", b.handler))
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)

	for _, prefix := range []string{"/ann/whole", "/ann/stripped"} {
		b.KillOrders(t, len(prefix), len(prefix))
		p := visit(t, server.URL+prefix).get("").follow("Dead letters").follow("order-").press("Discard 1").says(http.StatusOK, "ann discarded it")
		require.Equal(t, prefix+"/message", p.url.Path)
	}
}

func TestHandler_Headers(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.KillOrders(t, 1, 1)

	for _, path := range pages {
		p := b.visit(t, "ann").get(path).says(http.StatusOK)
		require.Contains(t, p.header.Get("Content-Security-Policy"), "default-src 'none'; script-src 'self'; style-src 'self'")
		require.Equal(t, "no-store", p.header.Get("Cache-Control"))
		require.Contains(t, p.header.Get("Set-Cookie"), "HttpOnly; SameSite=Lax")
		require.NotContains(t, p.html, "secret-1", "a payload is hidden until asked for")
	}
}

func TestHandler_BadInput(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	b.KillOrders(t, 1, 1)
	ann := b.visit(t, "ann")

	const noID = "00000000-0000-0000-0000-000000000001"

	for path, status := range map[string]int{
		"nothing": 404, "job?id=7": 404, "message?letter=7": 404, "job?id=x": 400, "cause": 400, "cause?id=%00": 400,
		"dead?cause=x": 400, "dead?state=x": 400, "dead?before=-1": 400, "dead?consumer=%ff": 400, "dead?owner=%00": 400,
		"message?letter=9223372036854775807": 400, "message?q=": 400, "message?q=" + strings.Repeat("x", 5000): 400,
		"message?q=%00%ff": 200, "decisions?before=1e3": 400, "outbox?skip=x": 400, "calls?skip=10001": 400, "calls?skip=50": 200,
		"event?id=x": 400, "event?id=" + noID: 404, "call?consumer=1&message=x": 400, "call?consumer=1&step=a&message=" + noID: 404,
	} {
		ann.get(path).says(status)
	}
	_, values := ann.get("message?letter=1").form("Replay 1")
	for _, path := range actions {
		p := ann.do(http.MethodPost, ann.base+path, values)
		require.Contains(t, []int{http.StatusBadRequest, http.StatusNotFound}, p.status, path)
	}
	values.Set("payload", strings.Repeat("x", 2<<20))
	ann.do(http.MethodPost, ann.base+"edit?letter=1", values).says(http.StatusRequestEntityTooLarge)
}
