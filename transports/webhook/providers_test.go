package webhook_test

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit/vectors"
	"github.com/semel-go/semel/transports/webhook"
)

// notice is an unsigned request. Its content type defaults to JSON.
type notice struct {
	body    string
	headers map[string]string
}

func (n notice) unsigned() *http.Request {
	r := httptest.NewRequest(http.MethodPost, "/hook", strings.NewReader(n.body))
	r.Header.Set("Content-Type", "application/json")
	for name, value := range n.headers {
		r.Header.Set(name, value)
	}
	return r
}

func (n notice) signedBy(t testing.TB, preset webhook.Preset) *http.Request {
	t.Helper()
	r := n.unsigned()
	require.NoError(t, preset.Sign(r, signedAt))
	return r
}

// newHook returns a handler whose time limit no slow machine reaches.
func newHook(t testing.TB, in webhook.Storer, preset webhook.Preset, now time.Time) *webhook.Handler {
	t.Helper()
	hook, err := webhook.NewHandler(in, preset, webhook.Config{Clock: at(now), Timeout: 2 * time.Minute, Logger: slog.New(slog.DiscardHandler)})
	require.NoError(t, err)
	return hook
}

func respond(hook http.Handler, r *http.Request) *httptest.ResponseRecorder {
	w := httptest.NewRecorder()
	hook.ServeHTTP(w, r)
	return w
}

// The other files run against a real inbox, in package suites/providers.
// These two need the certificate authority and the example of this package.
func TestProviders_Vectors(t *testing.T) {
	t.Parallel()

	file := vectors.Read(t, "testdata/vectors/paypal.json")
	file.Check(t, &fakeStore{}, payPalOfVectors(t, file))

	file = vectors.Read(t, "testdata/vectors/braintree.json")
	file.Check(t, &fakeStore{}, braintree(file.Config.PublicKey, file.Config.Secrets[0]))
}
