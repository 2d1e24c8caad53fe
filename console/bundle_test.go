package console_test

import (
	"html"
	"io"
	"log/slog"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/console"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/consoletest"
)

func TestMain(m *testing.M) { testkit.VerifyTestMain(m) }

type testBundle struct {
	*consoletest.Service
	handler *console.Handler
	url     string
}

func setup(t *testing.T) *testBundle {
	t.Helper()
	b := &testBundle{Service: consoletest.New(t, nil)}
	b.handler, b.url = serve(t, b.Pool, console.Config{Schema: b.Schema, Authorize: consoletest.Authorize})
	return b
}

func serve(t *testing.T, pool *pgxpool.Pool, cfg console.Config) (*console.Handler, string) {
	t.Helper()
	cfg.Logger = slog.New(slog.DiscardHandler)
	h := console.New(pool, cfg)
	h.Uncached()
	t.Cleanup(h.Close)
	server := httptest.NewServer(h)
	t.Cleanup(server.Close)
	return h, server.URL
}

// visitor is a browser without JavaScript.
type visitor struct {
	t      *testing.T
	client *http.Client
	base   string
}

func (b *testBundle) visit(t *testing.T, name string) *visitor { return visit(t, b.url+"/"+name+"/") }

func visit(t *testing.T, base string) *visitor {
	t.Helper()
	jar, err := cookiejar.New(nil)
	require.NoError(t, err)
	// The end of another test's server closes the idle connections of the default transport, even
	// one that is about to deliver a response.
	transport := &http.Transport{DisableKeepAlives: true}
	return &visitor{t: t, client: &http.Client{Jar: jar, Transport: transport}, base: base}
}

// page is a response.
type page struct {
	*visitor
	status int
	header http.Header
	url    *url.URL
	html   string
}

func (v *visitor) do(method, address string, values url.Values, header ...string) *page {
	v.t.Helper()
	req, err := http.NewRequestWithContext(v.t.Context(), method, address, strings.NewReader(values.Encode()))
	require.NoError(v.t, err)
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	for i := 0; i < len(header); i += 2 {
		req.Header.Set(header[i], header[i+1])
	}
	resp, err := v.client.Do(req)
	require.NoError(v.t, err)
	body, err := io.ReadAll(resp.Body)
	require.NoError(v.t, err)
	require.NoError(v.t, resp.Body.Close())
	return &page{v, resp.StatusCode, resp.Header, resp.Request.URL, string(body)}
}

func (v *visitor) get(path string) *page {
	v.t.Helper()
	return v.do(http.MethodGet, v.base+path, nil)
}

var (
	anchor    = regexp.MustCompile(`(?s)<a [^>]*?href="([^"]*)"[^>]*>(.*?)</a>`)
	postForm  = regexp.MustCompile(`(?s)<form method="post" action="([^"]*)"(.*?)</form>`)
	hidden    = regexp.MustCompile(`<input type="hidden" name="([^"]*)" value="([^"]*)">`)
	button    = regexp.MustCompile(`(?s)<button[^>]*>(.*?)</button>`)
	textField = regexp.MustCompile(`(?s)<textarea[^>]*>\n(.*?)</textarea>`)
)

// textOf returns the words of markup, without its tags and templates. Under -race, a regular
// expression would take seconds for a large page.
func textOf(markup string) string {
	var text strings.Builder
	for markup != "" {
		words, tag, _ := strings.Cut(markup, "<")
		text.WriteString(words)
		end := ">"
		if strings.HasPrefix(tag, "template") {
			end = "</template>"
		}
		_, markup, _ = strings.Cut(tag, end)
	}
	return strings.Join(strings.Fields(html.UnescapeString(text.String())), " ")
}

// says requires the status and each of the texts.
func (p *page) says(status int, texts ...string) *page {
	p.t.Helper()
	text := textOf(p.html)
	require.Equal(p.t, status, p.status, text)
	for _, want := range texts {
		require.Contains(p.t, text, want)
	}
	return p
}

// await reloads the page until it has the text.
func (p *page) await(text string) *page {
	p.t.Helper()
	for deadline := time.Now().Add(consoletest.Deadline); !strings.Contains(textOf(p.html), text) && time.Now().Before(deadline); {
		<-time.After(50 * time.Millisecond)
		p = p.do(http.MethodGet, p.url.String(), nil)
	}
	return p.says(http.StatusOK, text)
}

func (p *page) resolve(address string) string {
	p.t.Helper()
	u, err := p.url.Parse(html.UnescapeString(address))
	require.NoError(p.t, err)
	return u.String()
}

// follow opens the first link that contains the text.
func (p *page) follow(text string) *page {
	p.t.Helper()
	for _, match := range anchor.FindAllStringSubmatch(p.html, -1) {
		if strings.Contains(textOf(match[2]), text) {
			return p.do(http.MethodGet, p.resolve(match[1]), nil)
		}
	}
	require.FailNow(p.t, "no link "+text, textOf(p.html))
	return nil
}

// form returns the first form whose button begins with label. fields are pairs
// of name and value.
func (p *page) form(label string, fields ...string) (action string, values url.Values) {
	p.t.Helper()
	for _, match := range postForm.FindAllStringSubmatch(p.html, -1) {
		if !strings.HasPrefix(textOf(button.FindString(match[2])), label) {
			continue
		}
		values = url.Values{}
		for _, field := range hidden.FindAllStringSubmatch(match[2], -1) {
			values.Set(field[1], html.UnescapeString(field[2]))
		}
		for i := 0; i < len(fields); i += 2 {
			values.Set(fields[i], fields[i+1])
		}
		return p.resolve(match[1]), values
	}
	require.FailNow(p.t, "no button "+label, textOf(p.html))
	return "", nil
}

func (p *page) press(label string, fields ...string) *page {
	p.t.Helper()
	action, values := p.form(label, fields...)
	return p.do(http.MethodPost, action, values)
}
