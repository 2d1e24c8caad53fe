package main_test

import (
	"bufio"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/services"
)

// consoleVisitor is a browser before a running semel console.
type consoleVisitor struct {
	t       *testing.T
	address string
	client  *http.Client
	log     *testkit.Log
}

func startConsole(t *testing.T, db *pgtest.DB, args ...string) *consoleVisitor {
	t.Helper()
	cmd := program(t.Context(), db.URL, append([]string{"console", "-schema", db.Schema, "-listen", "127.0.0.1:0"}, args...)...)
	log := &testkit.Log{}
	cmd.Stderr = log
	stdout, err := cmd.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() }) // the end of the test kills it
	line, err := bufio.NewReader(stdout).ReadString('\n')
	require.NoError(t, err)
	jar, err := cookiejar.New(nil)
	require.NoError(t, err)
	return &consoleVisitor{
		t:       t,
		log:     log,
		address: regexp.MustCompile(`http://127\.0\.0\.1:\d+/(\w+/)?`).FindString(line),
		client:  &http.Client{Jar: jar, Transport: &http.Transport{DisableKeepAlives: true}},
	}
}

// send returns the body of the answer. With a form it posts.
func (v *consoleVisitor) send(path string, form url.Values, header ...string) string {
	v.t.Helper()
	method := http.MethodGet
	if form != nil {
		method = http.MethodPost
	}
	req, err := http.NewRequestWithContext(v.t.Context(), method, v.address+path, strings.NewReader(form.Encode()))
	require.NoError(v.t, err)
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	for i := 0; i < len(header); i += 2 {
		req.Header.Set(header[i], header[i+1])
	}
	req.Host = req.Header.Get("Host")
	resp, err := v.client.Do(req)
	require.NoError(v.t, err)
	body, err := io.ReadAll(resp.Body)
	require.NoError(v.t, err)
	require.NoError(v.t, resp.Body.Close())
	return string(body)
}

// may reports whether the operator has the right to an action. The empty form is refused after that check.
func (v *consoleVisitor) may(action string, header ...string) bool {
	v.t.Helper()
	body := v.send(action, url.Values{}, header...)
	require.Regexp(v.t, "You do not have permission to do this|the form is not valid", body)
	return strings.Contains(body, "the form is not valid")
}

func runPasswd(t *testing.T, input string, args ...string) (string, error) {
	t.Helper()
	cmd := program(t.Context(), "", append([]string{"passwd"}, args...)...)
	cmd.Stdin = strings.NewReader(input)
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func TestConsole_Users(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	db, users := pgtest.New(t), filepath.Join(t.TempDir(), "users")
	line, err := runPasswd(t, " correct horse\r\nignored\n", "ann", "-role", "act")
	require.NoError(t, err, line)
	require.Regexp(t, `^ann:\$2a\$11\$.{53}:act\n$`, line)
	require.NoError(t, os.WriteFile(users, []byte(line), 0o600))

	for flag, want := range map[string][2]bool{"-title=shop": {true, true}, "-no-payloads": {true, false}, "-read-only": {false, false}} {
		ann := startConsole(t, db, "-users", users, flag)
		require.Contains(t, ann.send("", nil, "Host", "ops.example"), "<h1>Sign in</h1>")

		page := ann.send("sign-in", url.Values{"name": {"ann"}, "password": {" correct horse"}})

		require.Contains(t, page, "<bdi>ann</bdi>")
		require.Equal(t, want, [2]bool{ann.may("decide-letter"), ann.may("payload")}, flag)
	}
}

func TestConsole_Header(t *testing.T) {
	t.Parallel()

	db := pgtest.New(t)
	login := []string{"-user-header", "X-User", "-trusted-proxies", "127.0.0.1"}

	proxy := startConsole(t, db, append(login, "-may-act", "ann, ben", "-public-url", "https://ops.example")...)
	require.Contains(t, proxy.send("", nil, "X-User", "vera", "Host", "ops.example"), "<bdi>vera</bdi>")
	require.False(t, proxy.may("decide-letter", "X-User", "vera"))
	require.True(t, proxy.may("payload", "X-User", "ben"))
	require.True(t, proxy.may("payload", "X-User", "ben", "Origin", "https://ops.example"))
	require.Contains(t, proxy.send("payload", url.Values{}, "X-User", "ben", "Origin", "https://other.example"), "did not come from https://ops.example/")

	stranger := startConsole(t, db, "-user-header", "X-User", "-trusted-proxies", "127.0.0.2", "-may-act", "ann")
	require.Contains(t, stranger.send("", nil, "X-User", "ann", "X-Forwarded-For", "127.0.0.2"), "You are not signed in")

	proxy = startConsole(t, db, append(login, "-may-act", "*", "-no-payloads")...)
	require.True(t, proxy.may("decide-letter", "X-User", "vera"))
	require.False(t, proxy.may("payload", "X-User", "vera"))
}

// A proxy on this machine sends the name of its upstream as Host. The refusal names the setting.
func TestConsole_PublicURLKeepsTheGuard(t *testing.T) {
	t.Parallel()

	v := startConsole(t, pgtest.New(t), "-user-header", "X-User", "-trusted-proxies", "127.0.0.1", "-public-url", "https://ops.example")

	require.Contains(t, v.send("", nil, "X-User", "ann", "Host", "OPS.example:443"), "<bdi>ann</bdi>")
	require.Contains(t, v.send("", nil, "X-User", "ann", "Host", "other.example"), "answers only to localhost")
	require.Contains(t, v.send("", nil, "X-User", "ann", "Host", "semel"), "the host of -public-url")
}

// Another user of the machine knows the port of a console without a login. Only the printed address opens it.
func TestConsole_OnlyThePrintedAddress(t *testing.T) {
	t.Parallel()

	db := pgtest.New(t)
	ann, other := startConsole(t, db, "-by", "ann"), startConsole(t, db, "-by", "ben", "-no-payloads")
	split := regexp.MustCompile(`^(http://[^/]+/)(\w*)`)
	parts := split.FindStringSubmatch(ann.address)
	stranger := &consoleVisitor{t: t, address: parts[1], client: ann.client}

	require.Contains(t, ann.send("", nil), "<bdi>ann</bdi>")
	for _, path := range []string{"", "calls", "decide-letter", "style.css", split.FindStringSubmatch(other.address)[2] + "/", parts[2] + "x/"} {
		for _, form := range []url.Values{nil, {}} {
			require.Equal(t, "Open the whole address that semel console printed. It changes with each start.\n", stranger.send(path, form), path)
		}
	}
	require.Contains(t, stranger.send(parts[2], nil), "<bdi>ann</bdi>", "without the last slash")
	require.Equal(t, [2]bool{true, true}, [2]bool{ann.may("decide-call"), ann.may("error-body")})
	require.Equal(t, [2]bool{true, false}, [2]bool{other.may("decide-call"), other.may("error-body")})
	require.NotContains(t, ann.log.String(), parts[2])
}

// An operator uses two consoles on one host in one browser. Each keeps its session. One of them then notices,
// without a request, that the operator's line was removed for a moment.
func TestConsole_Sessions(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	db, users := pgtest.New(t), filepath.Join(t.TempDir(), "users")
	line, err := runPasswd(t, "correct horse\n", "ann", "-role", "view")
	require.NoError(t, err, line)
	require.NoError(t, os.WriteFile(users, []byte(line), 0o600))
	staging, production := startConsole(t, db, "-users", users), startConsole(t, db, "-users", users)
	production.client = staging.client

	for _, v := range []*consoleVisitor{staging, production} {
		v.send("sign-in", url.Values{"name": {"ann"}, "password": {"correct horse"}})
	}
	require.Contains(t, staging.send("", nil), "<bdi>ann</bdi>")
	staging.send("sign-out", url.Values{})
	require.Contains(t, production.send("", nil), "<bdi>ann</bdi>")

	require.NoError(t, os.WriteFile(users, []byte("#"+line), 0o600))
	testkit.Await(t, "a read of the users file", func() bool { return production.log.Has("lists no users") })
	require.NoError(t, os.WriteFile(users, []byte(line), 0o600))
	require.Contains(t, production.send("", nil), "Your session has ended")
}

func TestPasswd_Refused(t *testing.T) {
	t.Parallel()

	tests := []struct{ input, args, want string }{
		{"\n", "ann", "1 to 72 bytes"},
		{strings.Repeat("secret", 13), "ann", "1 to 72 bytes"},
		{"", "ann secret", "takes one argument"},
		{"x", "ann:secret", "must not contain a colon"},
		{"x", "#ann", "begins with #"},
		{"x", "ann -role admin", "must be view or act"},
	}
	for _, tt := range tests {
		out, err := runPasswd(t, tt.input, strings.Fields(tt.args)...)
		require.Error(t, err)
		require.Contains(t, out, tt.want)
		require.NotContains(t, out, "secret")
	}
}
