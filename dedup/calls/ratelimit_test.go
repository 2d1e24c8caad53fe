package calls_test

import (
	"context"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/breaker/httpbreaker"
	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/provider/request"
	"github.com/semel-go/semel/internal/testkit/requestkit"
	"github.com/semel-go/semel/internal/testkit/services"
)

// answering returns a function that sends one request. The provider answers with
// the statuses in turn, and repeats the last one.
func answering(t *testing.T, retryAfter, body string, statuses ...int) calls.Func {
	t.Helper()
	var requests atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Retry-After", retryAfter)
		w.WriteHeader(statuses[min(int(requests.Add(1)), len(statuses))-1])
		_, _ = io.WriteString(w, body)
	}))
	t.Cleanup(server.Close)
	client := httpbreaker.New(httpbreaker.Config{Logger: slog.New(slog.DiscardHandler)}).Client()
	t.Cleanup(client.CloseIdleConnections)
	return func(ctx context.Context, key string) ([]byte, error) {
		req, err := http.NewRequestWithContext(ctx, http.MethodPost, server.URL, http.NoBody)
		if err != nil {
			return nil, err
		}
		req.Header.Set("Idempotency-Key", key)
		resp, err := client.Do(req)
		if err != nil {
			return nil, err
		}
		defer func() { _ = resp.Body.Close() }()
		return nil, httpbreaker.Check(resp)
	}
}

func TestRateLimit_MeansNotDone(t *testing.T) {
	t.Parallel()

	keyless, keyed := calls.Options{KeyTTL: calls.NoKeys, RateLimitMeansNotDone: true}, calls.Options{KeyTTL: hour, RateLimitMeansNotDone: true}
	tests := []struct {
		name, retryAfter string
		opts             calls.Options
		statuses         []int
		want             []string // the state after each try
	}{
		{name: "NoKeys", retryAfter: "1", opts: keyless, statuses: []int{429, 429, 200}, want: []string{"ready", "ready", "done"}},
		{name: "NoRetryAfter", opts: keyless, statuses: []int{429, 200}, want: []string{"ready", "done"}},
		{name: "Forbidden", retryAfter: "1", opts: keyless, statuses: []int{403, 200}, want: []string{"ready", "done"}},
		{name: "OtherStatus", retryAfter: "1", opts: keyless, statuses: []int{503, 200}, want: []string{"started", "unknown"}},
		{name: "NotStated", retryAfter: "1", opts: calls.Options{KeyTTL: calls.NoKeys}, statuses: []int{429, 200}, want: []string{"started", "unknown"}},
		{name: "ThenRefused", retryAfter: "1", opts: keyed, statuses: []int{429, 422}, want: []string{"ready", "failed"}},
		{name: "Stripe", opts: calls.Stripe(), statuses: []int{429, 400}, want: []string{"ready", "failed"}},
		{name: "OtherPreset", opts: calls.Adyen(), statuses: []int{429, 400}, want: []string{"started", "unknown"}},
		{name: "EarlierUnknownStays", retryAfter: "1", opts: keyed, statuses: []int{502, 429, 422}, want: []string{"started", "started", "unknown"}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b, send := setup(t), answering(t, tt.retryAfter, "", tt.statuses...)
			for _, want := range tt.want {
				_, _ = b.doWith(t, send, tt.opts)
				require.Equal(t, want, b.row(t).State)
			}
			require.Equal(t, 1, b.row(t).Generation)
		})
	}
}

// An SDK repeats a request after a 502, and returns only the last error. The first request may have
// done the work, whether the second was refused or held back.
func TestRateLimit_AfterAnotherRequest(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	for name, requests := range map[string]int{"Refused": 2, "Held": 3} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			b, send := setup(t), answering(t, "60", "", 502, 429)
			_, err := b.doWith(t, func(ctx context.Context, key string) (_ []byte, err error) {
				for range requests - 1 {
					_, _ = send(handler.WithCause(ctx, nil), key) // without a message, one refusal begins the hold
				}
				ctx, cancel := context.WithCancel(ctx)
				defer cancel()
				if name == "Held" {
					cancel()
				}
				return send(ctx, key)
			}, calls.Options{KeyTTL: hour, RateLimitMeansNotDone: true})

			require.Regexp(t, map[string]string{"Refused": "status 429", "Held": "rate limited by the host"}[name], err.Error())
			require.Equal(t, "started", b.row(t).State)
		})
	}
}

// A provider is overloaded for hours. The ledger's bound on free repeats must not give its calls to an operator.
func TestRateLimit_NeedsNoOperator(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b, send := setup(t), answering(t, "1", "", 429)
	for range 25 {
		_, err := b.doWith(t, send, calls.Adyen())
		require.False(t, handler.IsPermanent(err), err)
		b.age(t, 10*time.Minute)
	}
	require.Equal(t, "started", b.row(t).State)
}

// beginHold has a request refused outside an inbox, where one refusal is enough.
func beginHold(t *testing.T, send calls.Func) {
	t.Helper()
	_, err := send(t.Context(), "")
	require.True(t, request.IsRateLimited(err))
}

// doInBacklog makes the call for a message that can join a backlog.
func (b *testBundle) doInBacklog(t *testing.T, call calls.Func, o calls.Options) error {
	t.Helper()
	ctx := requestkit.Backlogs{AllowsBacklog: true}.Message(b.context(t.Context()))
	_, err := b.ledger.Do(ctx, b.msg, step, call, o)
	return err
}

// A call has met its limit, and runs again during the hold. A crash after another intent could need an operator.
func TestRateLimit_KnownHoldRecordsNothing(t *testing.T) {
	t.Parallel()

	for _, first := range []string{"Held", "Refused"} {
		t.Run(first, func(t *testing.T) {
			t.Parallel()

			b, send := setup(t), answering(t, "120", "", 429)
			keyless := calls.Options{KeyTTL: calls.NoKeys, RateLimitMeansNotDone: true}
			if first == "Refused" {
				require.True(t, request.IsRateLimited(b.doInBacklog(t, send, keyless)))
			}
			beginHold(t, send)

			for range 3 {
				require.ErrorIs(t, b.doInBacklog(t, send, keyless), request.ErrHeld)
			}

			require.Equal(t, row{State: "ready", Generation: 1, Attempts: 1}, b.row(t))
			b.msg = &handler.Message{ID: "of another account"}
			require.NoError(t, b.doInBacklog(t, b.provider.call, keyless))
		})
	}
}

// A provider without keys asks for a short wait. These calls end well if they sleep, so they must still do so.
func TestRateLimit_ShortHold(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	keyless := calls.Options{KeyTTL: calls.NoKeys, Timeout: time.Minute}
	t.Run("WithoutABacklog", func(t *testing.T) {
		t.Parallel()

		b, send := setup(t), answering(t, "1", "", 429, 200)
		beginHold(t, send)

		_, err := b.doWith(t, send, keyless)

		require.NoError(t, err)
	})
	t.Run("AfterAToken", func(t *testing.T) {
		t.Parallel()

		b, token, send := setup(t), answering(t, "", "", 200), answering(t, "1", "", 429, 200)

		require.NoError(t, b.doInBacklog(t, func(ctx context.Context, key string) ([]byte, error) {
			_, _ = token(ctx, key)
			beginHold(t, send)
			return send(ctx, key)
		}, calls.Options{KeyTTL: calls.NoKeys, Timeout: time.Minute, RateLimitMeansNotDone: true}))
	})
}

// A backlog outlasts KeyTTL. The inbox must learn which calls cannot wait that long, also in another process.
func TestRateLimit_KeyExpiry(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name    string
		opts    calls.Options
		status  int
		expires bool
	}{
		{name: "Refused", status: 429, opts: calls.Options{KeyTTL: hour}, expires: true},
		{name: "Failed", status: 503, opts: calls.Options{KeyTTL: hour}, expires: true},
		{name: "NotDone", status: 429, opts: calls.Options{KeyTTL: hour, RateLimitMeansNotDone: true}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b, send := setup(t), answering(t, "120", "", tt.status, 429)
			requireLeft := func(want time.Duration) time.Duration {
				left, ok := request.ExpiresIn(b.doInBacklog(t, send, tt.opts))
				require.Equal(t, tt.expires, ok)
				if !ok {
					return 100 * time.Hour
				}
				require.InDelta(t, want, left, float64(time.Minute))
				return left
			}
			requireLeft(time.Hour)
			beginHold(t, send)
			requireLeft(time.Hour)
			b.age(t, 40*time.Minute)
			b.ledger = b.newLedger(t)
			b.age(t, requireLeft(20*time.Minute)-time.Minute)
			b.ledger = b.newLedger(t)

			require.NoError(t, b.doInBacklog(t, b.provider.call, tt.opts))
		})
	}
}
