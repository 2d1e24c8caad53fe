package httpbreaker_test

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/breaker/httpbreaker"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/provider/request"
)

// Many providers send no Retry-After. Their limits once counted as outages, or as refused credentials.
func TestRateLimit_Forms(t *testing.T) {
	t.Parallel()

	const in7s = "946684807" // by the clock of synctest
	custom := func(wait time.Duration, limited bool) httpbreaker.Config {
		return httpbreaker.Config{RateLimit: func(*http.Response) (time.Duration, bool) { return wait, limited }}
	}
	tests := []struct {
		name        string
		serve       http.HandlerFunc
		cfg         httpbreaker.Config
		wantSeconds float64 // 0: no rate limit
	}{
		{name: "ResetInSeconds", serve: answer(429, "RateLimit-Reset", "7"), wantSeconds: 7},
		{name: "ResetAsDate", serve: answer(429, "RateLimit-Reset", "Sat, 01 Jan 2000 00:00:07 GMT"), wantSeconds: 7},
		{name: "ResetAsUnixTime", serve: answer(429, "X-Rate-Limit-Reset", in7s), wantSeconds: 7},
		{name: "List", serve: answer(429, "RateLimit", `"minute";r=0;t=7, "second";r=0;t=1, "day";r=5;t=90`), wantSeconds: 7},
		{name: "Dictionary", serve: answer(429, "RateLimit", "limit=10, remaining=0, reset=7"), wantSeconds: 7},
		{name: "RetryAfterWins", serve: answer(429, "Retry-After", "2", "RateLimit-Reset", "7"), wantSeconds: 2},
		{name: "AnotherQuota", serve: answer(429, "RateLimit-Remaining", "5", "RateLimit-Reset", "3600"), wantSeconds: 1},
		{name: "ForbiddenByQuota", serve: answer(403, "X-RateLimit-Remaining", "0", "X-RateLimit-Reset", in7s), wantSeconds: 7},
		{name: "ForbiddenWithQuotaLeft", serve: answer(403, "X-RateLimit-Remaining", "5", "X-RateLimit-Reset", in7s)},
		{name: "ForbiddenWithOnlyAReset", serve: answer(403, "X-RateLimit-Reset", in7s)},
		{name: "LastRequestOfQuota", serve: answer(400, "X-RateLimit-Remaining", "0", "X-RateLimit-Reset", in7s)},
		{name: "StoredReply", serve: answer(429, "Idempotent-Replayed", "true")},
		{name: "Custom", serve: answer(400, "Retry-After", "2"), cfg: custom(7*time.Second, true), wantSeconds: 7},
		{name: "CustomWithHeader", serve: answer(503, "Retry-After", "2"), cfg: custom(0, true), wantSeconds: 2},
		{name: "CustomWithoutTime", serve: answer(200), cfg: custom(0, true), wantSeconds: 1},
		{name: "CustomDeclines", serve: answer(429), cfg: custom(time.Minute, false), wantSeconds: 1},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			synctest.Test(t, func(t *testing.T) {
				h := newLimitedHost("", tt.cfg)
				h.serve = tt.serve

				err := h.post(t.Context(), 1)

				require.Equal(t, tt.wantSeconds > 0, request.IsRateLimited(err))
				wait, _ := handler.RetryDelay(err)
				require.Equal(t, tt.wantSeconds, wait.Seconds())

				tt.cfg.RateLimitWait = -1
				off := newLimitedHost("", tt.cfg)
				off.serve = tt.serve
				require.False(t, request.IsRateLimited(off.post(t.Context(), 1)))
				require.Equal(t, tt.wantSeconds > 0, off.breaker.Stats().Failures == 1)
			})
		})
	}
}

// The function reads and closes a body. The caller still gets all its bytes, and the error of a cut one.
func TestRateLimit_CustomLeavesTheBody(t *testing.T) {
	t.Parallel()

	for size, wantErr := range map[int]error{100_000: nil, 10: io.ErrUnexpectedEOF} {
		sent := strings.Repeat("0123456789", size/10)
		var seen []byte
		b := setup(t, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Length", "100000")
			_, _ = io.WriteString(w, sent)
		}, httpbreaker.Config{RateLimit: func(resp *http.Response) (time.Duration, bool) {
			seen, _ = io.ReadAll(resp.Body)
			_ = resp.Body.Close()
			return 0, false
		}})

		resp, err := b.client.Get(b.url)
		require.NoError(t, err)
		got, err := io.ReadAll(resp.Body)
		_ = resp.Body.Close()

		require.ErrorIs(t, err, wantErr)
		require.Equal(t, sent, string(got))
		require.Len(t, seen, min(size, 64<<10))
	}
}
