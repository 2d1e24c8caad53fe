package providers_test

import (
	"bytes"
	"context"
	"encoding/base64"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/transports/webhook"
)

func TestMain(m *testing.M) { testkit.VerifyTestMain(m) }

// signedAt is the time of all vectors.
var signedAt = time.Unix(1_700_000_000, 0)

func at(t time.Time) func() time.Time { return func() time.Time { return t } }

// fakeStore keeps every message.
type fakeStore struct {
	msgs []*handler.Message

	// observe, if set, sees the context of each call.
	observe func(ctx context.Context)
}

func (s *fakeStore) Store(ctx context.Context, msg *handler.Message) (handler.Outcome, error) {
	if s.observe != nil {
		s.observe(ctx)
	}
	s.msgs = append(s.msgs, msg)
	return handler.Stored, nil
}

func (s *fakeStore) stored() []*handler.Message { return s.msgs }

func standardSecret(raw string) string {
	return "whsec_" + base64.StdEncoding.EncodeToString([]byte(raw))
}

// testBundle is a handler with its store and its log.
type testBundle struct {
	*webhook.Handler
	store *fakeStore
	log   *bytes.Buffer
}

// setup returns a handler whose clock is fixed at signedAt, unless cfg has a
// clock.
func setup(t testing.TB, preset webhook.Preset, cfg webhook.Config) *testBundle {
	t.Helper()
	b := &testBundle{store: &fakeStore{}, log: &bytes.Buffer{}}
	if cfg.Clock == nil {
		cfg.Clock = at(signedAt)
	}
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.NewTextHandler(b.log, &slog.HandlerOptions{Level: slog.LevelDebug}))
	}
	var err error
	b.Handler, err = webhook.NewHandler(b.store, preset, cfg)
	require.NoError(t, err)
	return b
}

// serve answers one request.
func (b *testBundle) serve(r *http.Request) *httptest.ResponseRecorder {
	w := httptest.NewRecorder()
	b.ServeHTTP(w, r)
	return w
}

// requireRefused asserts that r gets the given response and is not stored.
func (b *testBundle) requireRefused(t testing.TB, status int, text string, r *http.Request) {
	t.Helper()
	w := b.serve(r)
	require.Equal(t, status, w.Code, w.Body.String())
	require.Equal(t, text+"\n", w.Body.String())
	require.Empty(t, b.store.stored())
}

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

// newInbox returns an inbox whose handler does nothing.
func newInbox(t testing.TB, db *pgtest.DB) *inbox.Inbox {
	t.Helper()
	in, err := inbox.New(db.Pool, "payments", func(context.Context, pgx.Tx, *handler.Message) error { return nil },
		inbox.Config{Schema: db.Schema, Logger: slog.New(slog.DiscardHandler)})
	require.NoError(t, err)
	return in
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
