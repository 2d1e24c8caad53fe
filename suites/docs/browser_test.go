package docs_test

import (
	"html"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit"
)

var (
	boldText    = regexp.MustCompile(`\*\*(.+?)\*\*`)
	htmlLink    = regexp.MustCompile(`<a href="([^"]*)"[^>]*>(?:<bdi>)?([^<]*)`)
	htmlForm    = regexp.MustCompile(`(?s)<form method="post" action="([^"]*)".*?</form>`)
	hiddenField = regexp.MustCompile(`<input type="hidden" name="(\w+)" value="([^"]*)">`)
	textArea    = regexp.MustCompile(`<textarea name="(\w+)"`)
)

// useConsole follows the numbered actions of a page. Each clicks the link or the button
// whose label is bold. If it has a code span, it first types that into the text field.
func useConsole(t *testing.T, address string, actions []string) {
	t.Helper()
	jar, err := cookiejar.New(nil)
	require.NoError(t, err)
	b := &browser{client: &http.Client{Jar: jar}}
	defer b.client.CloseIdleConnections()

	// The overview may show figures from a moment ago.
	testkit.Await(t, "an overview that requires action", func() bool {
		b.load(t, http.MethodGet, address, nil)
		return strings.Contains(b.page, "Action required")
	})
	for _, action := range actions {
		b.click(t, boldText.FindStringSubmatch(action)[1], strings.Join(codeSpans(action), ""))
	}
}

// consoleToken matches the secret part of the address that semel console prints.
var consoleToken = regexp.MustCompile(`/[A-Z2-7]{26}/`)

// A browser shows one page of the console, without JavaScript.
type browser struct {
	client  *http.Client
	address url.URL
	page    string
}

func (b *browser) click(t *testing.T, label, typed string) {
	t.Helper()
	for _, link := range htmlLink.FindAllStringSubmatch(b.page, -1) {
		if strings.TrimSpace(link[2]) == label {
			b.load(t, http.MethodGet, link[1], nil)
			return
		}
	}
	for _, form := range htmlForm.FindAllStringSubmatch(b.page, -1) {
		if !strings.Contains(form[0], ">"+label+"</button>") {
			continue
		}
		fields := url.Values{}
		for _, field := range hiddenField.FindAllStringSubmatch(form[0], -1) {
			fields.Set(field[1], html.UnescapeString(field[2]))
		}
		if field := textArea.FindStringSubmatch(form[0]); field != nil {
			fields.Set(field[1], typed)
		}
		b.load(t, http.MethodPost, form[1], fields)
		return
	}
	t.Fatalf("no link or button %q on %s:\n%s", label, &b.address, b.page)
}

func (b *browser) load(t *testing.T, method, target string, fields url.Values) {
	t.Helper()
	address, err := b.address.Parse(html.UnescapeString(target))
	require.NoError(t, err)
	req, err := http.NewRequestWithContext(t.Context(), method, address.String(), strings.NewReader(fields.Encode()))
	require.NoError(t, err)
	if fields != nil {
		req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	}
	resp, err := b.client.Do(req)
	require.NoError(t, err)
	body, err := io.ReadAll(resp.Body)
	require.NoError(t, err)
	require.NoError(t, resp.Body.Close())
	require.Equal(t, http.StatusOK, resp.StatusCode, "%s", body)
	b.address, b.page = *resp.Request.URL, string(body)
}
