package webhook_test

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/transports/webhook"
)

// wordProvider accepts every request. Each word of a body is an event, and its first letter is the type.
func wordProvider() webhook.Provider {
	return webhook.Provider{
		Name: "words", ContentTypes: []string{"text/plain"}, Answer: "thanks", Live: true,
		Verify: func(context.Context, *webhook.Request) (time.Time, error) { return time.Time{}, nil },
		Events: func(r *webhook.Request) (events []webhook.Event) {
			for word := range strings.FieldsSeq(string(r.Body)) {
				events = append(events, webhook.Event{ID: word, Type: word[:1], Test: strings.HasSuffix(word, "?"), Payload: []byte(word)})
			}
			return events
		},
	}
}

func words(text string) *http.Request {
	r := httptest.NewRequest(http.MethodPost, "/hook", strings.NewReader(text))
	r.Header.Set("Content-Type", "text/plain")
	return r
}

func idsOf(msgs []*handler.Message) (ids []string) {
	for _, msg := range msgs {
		ids = append(ids, msg.ID)
	}
	return ids
}

func TestCustom_Message(t *testing.T) {
	t.Parallel()

	p := wordProvider()
	p.Signature, p.Headers, p.Tolerance = "x-request-id", []string{"X-Shop"}, time.Minute
	p.Verify = func(context.Context, *webhook.Request) (time.Time, error) { return signedAt, nil }
	p.Events = func(*webhook.Request) []webhook.Event {
		return []webhook.Event{{
			ID: "1", Type: "paid", Key: "order", Version: 7, OccurredAt: signedAt.Add(-time.Hour),
			Payload: []byte("<paid/>"), ContentType: "application/xml", Stable: []byte("paid"),
		}}
	}
	b := setup(t, webhook.Custom(p), webhook.Config{})
	r := words("a")
	r.Header.Set("X-Shop", "one")
	r.Header.Set("X-Request-Id", "the signature")

	b.serve(r)

	want := &handler.Message{
		ID: "words:1", Type: "paid", Key: []byte("order"), Version: 7, Source: "words", OccurredAt: signedAt.Add(-time.Hour).UTC(),
		Payload: []byte("<paid/>"), ContentType: "application/xml", Stable: []byte("paid"),
		Headers: handler.Headers{{Name: "x-shop", Value: []byte("one")}},
		Origin:  handler.Origin{Transport: "webhook", Topic: "words", Time: signedAt.UTC()},
	}
	require.Equal(t, []*handler.Message{want}, b.store.stored())
	require.Equal(t, want.Stable, webhook.Custom(p).Fingerprint(want))

	b = setup(t, webhook.Custom(p), webhook.Config{Clock: at(signedAt.Add(2 * time.Minute))})
	b.requireRefused(t, http.StatusUnauthorized, "signed too long ago", words("a"))
}

// A filter judges each event, so the first event does not decide for the others.
func TestCustom_FiltersEachEvent(t *testing.T) {
	t.Parallel()

	b := setup(t, webhook.Custom(wordProvider()), webhook.Config{Types: []string{"a"}, RequireLive: true})

	for _, text := range []string{"b1 a1 a2? a3 a1", "b2", ""} {
		w := b.serve(words(text))
		require.Equal(t, http.StatusOK, w.Code)
		require.Equal(t, "thanks", w.Body.String())
	}

	require.Equal(t, []string{"words:a1", "words:a3"}, idsOf(b.store.stored()))
	require.Equal(t, webhook.Stats{Stored: 2, Duplicate: 1, Ignored: 2, NotLive: 1}, b.Stats())
}

// After a failure no later event is stored, and the provider's retry completes the request.
func TestCustom_FailsInTheMiddle(t *testing.T) {
	t.Parallel()

	b := setup(t, webhook.Custom(wordProvider()), webhook.Config{})
	calls := 0
	b.store.fail = func(context.Context) error {
		calls++
		if calls == 2 {
			return errors.New("connection refused")
		}
		return nil
	}

	require.Equal(t, http.StatusServiceUnavailable, b.serve(words("a b c")).Code)
	require.Equal(t, []string{"words:a"}, idsOf(b.store.stored()))

	require.Equal(t, http.StatusOK, b.serve(words("a b c")).Code)
	require.Equal(t, []string{"words:a", "words:b", "words:c"}, idsOf(b.store.stored()))
	require.Equal(t, webhook.Stats{Stored: 3, Duplicate: 1, Failed: 1}, b.Stats())
}

// fixedBulk is a store whose StoreAll has a fixed result.
type fixedBulk struct {
	*fakeStore
	outcomes []handler.Outcome
	err      error
}

func (s fixedBulk) StoreAll(context.Context, []*handler.Message) ([]handler.Outcome, error) {
	return s.outcomes, s.err
}

func TestCustom_AnswersOnlyIfAllAreSettled(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name   string
		store  fixedBulk
		status int
	}{
		{"Settled", fixedBulk{outcomes: []handler.Outcome{handler.Stored, handler.Dead}}, http.StatusOK},
		{"Error", fixedBulk{err: errors.New("connection refused")}, http.StatusServiceUnavailable},
		{"MissingOutcome", fixedBulk{outcomes: []handler.Outcome{handler.Stored}}, http.StatusServiceUnavailable},
		{"InvalidOutcome", fixedBulk{outcomes: []handler.Outcome{handler.Stored, 0}}, http.StatusServiceUnavailable},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			hook := newHook(t, tt.store, webhook.Custom(wordProvider()), signedAt)

			require.Equal(t, tt.status, respond(hook, words("a b")).Code)
		})
	}
}

func TestCustom_VerifyFails(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name   string
		verify func(ctx context.Context) error
		status int
		stats  webhook.Stats
	}{
		{"Wrong", func(context.Context) error { return errors.New("expected secret content") }, 401, webhook.Stats{WrongSignature: 1}},
		{"Unavailable", func(context.Context) error { return handler.Unavailable(errors.New("no key")) }, 503, webhook.Stats{Failed: 1}},
		{"Timeout", func(ctx context.Context) error { <-ctx.Done(); return ctx.Err() }, 503, webhook.Stats{Late: 1}},
		{"CauseOfTimeout", func(ctx context.Context) error { <-ctx.Done(); return context.Cause(ctx) }, 503, webhook.Stats{Late: 1}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			synctest.Test(t, func(t *testing.T) {
				p := wordProvider()
				p.Verify = func(ctx context.Context, _ *webhook.Request) (time.Time, error) { return time.Time{}, tt.verify(ctx) }
				b := setup(t, webhook.Custom(p), webhook.Config{})

				w := b.serve(words("a"))

				require.Equal(t, tt.status, w.Code)
				require.Equal(t, tt.stats, b.Stats())
				require.Empty(t, b.store.stored())
				require.NotContains(t, w.Body.String()+b.log.String(), "secret content")
			})
		})
	}
}

func TestCustom_Invalid(t *testing.T) {
	t.Parallel()

	keepsCookie := wordProvider()
	keepsCookie.Headers = []string{"Cookie"}
	twoReaders := webhook.HMACConfig{Secrets: []string{"secret"}, Header: "X-Signature", Key: "/id", Events: keepsCookie.Events}
	for want, preset := range map[string]webhook.Preset{
		"needs Name, Verify and Events":           webhook.Custom(webhook.Provider{Name: "words"}),
		"authentication headers cannot be stored": webhook.Custom(keepsCookie),
		"Events is set":                           webhook.HMAC(twoReaders),
	} {
		_, err := webhook.NewHandler(&fakeStore{}, preset, webhook.Config{})
		require.ErrorContains(t, err, want)
	}
	require.ErrorContains(t, webhook.Custom(wordProvider()).Sign(words("a"), signedAt), "has no function Sign")
}

// After a rollback, Types dropped the webhooks of a new type without a log line.
func TestHandler_LogsEachDroppedTypeOnce(t *testing.T) {
	t.Parallel()

	var log testkit.Log
	h, err := webhook.NewHandler(&fakeStore{}, webhook.Custom(wordProvider()), webhook.Config{Types: []string{"a"}, Logger: log.Logger(slog.LevelWarn)})
	require.NoError(t, err)

	h.ServeHTTP(httptest.NewRecorder(), words("a1 b1 b2 c1"))

	require.Len(t, log.Lines("type is not in Types"), 2)
	require.True(t, log.Has("type=b") && log.Has("type=c"), log.String())
}
