package login_test

import (
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/operator/login"
	"github.com/semel-go/semel/internal/operator/web"
	"github.com/semel-go/semel/internal/testkit"
)

func TestMain(m *testing.M) { testkit.VerifyTestMain(m) }

// Apache's htpasswd -B made these hashes.
const (
	annPassword, annHash   = "correct horse", "$2y$04$UNNUxngBkOJPn7g154jysuLJDUtgrrNI0GaBYdnicQ0CsfITb32T."
	veraPassword, veraHash = "pässwörd: 1", "$2y$04$QVNwaxiiDMlL6X.Plduj2eDw5Ryc08VKqRe5KZ6.g1MPJpCxF/jXC"

	annLine  = "ann:" + annHash + ":act\n"
	veraLine = "vera:" + veraHash + "\n"
)

// rights stands in for the console. It prints the rights of the request.
func rights(w http.ResponseWriter, r *http.Request) {
	a := login.Access(r)
	fmt.Fprintf(w, "%s view=%t payloads=%t decide=%t", a.Name, a.View, a.Payloads, a.Decide)
}

const (
	acts  = " view=true payloads=true decide=true"
	views = " view=true payloads=false decide=false"
)

type testBundle struct {
	t       *testing.T
	path    string
	log     testkit.Log
	form    *login.Form
	handler http.Handler
}

func setup(t *testing.T, content string) *testBundle {
	t.Helper()
	b := &testBundle{t: t, path: filepath.Join(t.TempDir(), "users")}
	b.write(content)
	require.NoError(t, b.start())
	return b
}

func (b *testBundle) write(content string) {
	b.t.Helper()
	require.NoError(b.t, os.WriteFile(b.path, []byte(content), 0o600))
}

// start begins a new life of the console.
func (b *testBundle) start() error {
	form, err := login.NewForm(b.t.Context(), b.path, web.Address{}, b.log.Logger(slog.LevelInfo))
	if err == nil {
		b.form, b.handler = form, form.Wrap(http.HandlerFunc(rights))
	}
	return err
}

// browser sends its requests without a network. It keeps expired cookies, as a thief would.
type browser struct {
	b       *testBundle
	address string
	cookies map[string]*http.Cookie
}

func (b *testBundle) browser() *browser {
	return &browser{b: b, address: "192.0.2.1:4000", cookies: map[string]*http.Cookie{}}
}

func (v *browser) from(address string) *browser {
	return &browser{b: v.b, address: address, cookies: maps.Clone(v.cookies)}
}

func (v *browser) send(method, path string, form url.Values, header ...string) *httptest.ResponseRecorder {
	r := httptest.NewRequest(method, path, strings.NewReader(form.Encode()))
	r.RemoteAddr = v.address
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	for i := 0; i < len(header); i += 2 {
		r.Header.Add(header[i], header[i+1])
	}
	for _, cookie := range v.cookies {
		r.AddCookie(cookie)
	}
	w := httptest.NewRecorder()
	v.b.handler.ServeHTTP(w, r)
	for _, cookie := range w.Result().Cookies() {
		if cookie.MaxAge > 0 {
			v.cookies[cookie.Name] = cookie
		}
	}
	return w
}

func (v *browser) try(name, password string) *httptest.ResponseRecorder {
	return v.send(http.MethodPost, "/sign-in", url.Values{"name": {name}, "password": {password}})
}

func (v *browser) signIn(name, password string) *browser {
	v.b.t.Helper()
	require.Equal(v.b.t, http.StatusSeeOther, v.try(name, password).Code)
	return v
}

// sees returns the browser's rights, or the status of the refusal.
func (v *browser) sees(header ...string) string {
	w := v.send(http.MethodGet, "/", nil, header...)
	if w.Code != http.StatusOK {
		return fmt.Sprint(w.Code)
	}
	return w.Body.String()
}
