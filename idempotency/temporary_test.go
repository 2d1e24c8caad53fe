package idempotency_test

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/idempotency"
)

// A handler writes a row, asks its client to try again, and returns nil. Nothing is kept, so the repeat runs.
func TestHandler_TemporaryRefusalKeepsTheKeyFree(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name       string
		status     int
		retryAfter string
		isFinal    bool
	}{
		{name: "RateLimit", status: 429, retryAfter: "1"},
		{name: "RateLimitWithoutDelay", status: 429},
		{name: "Busy", status: 409, retryAfter: "1"},
		{name: "Timeout", status: 408},
		{name: "TooEarly", status: 425},
		{name: "FinalConflict", status: 409, isFinal: true},
		{name: "AcceptedForPolling", status: 202, retryAfter: "1", isFinal: true},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			keys := b.keys(t, idempotency.Config{})
			first := post(keys.Handler(func(w http.ResponseWriter, r *http.Request, tx pgx.Tx) error {
				if tt.retryAfter != "" {
					w.Header().Set("Retry-After", tt.retryAfter)
				}
				w.WriteHeader(tt.status)
				return placeOrder(httptest.NewRecorder(), r, tx)
			}), "a")
			repeat := post(keys.Handler(placeOrder), "a")

			require.Equal(t, tt.status, first.Status)
			require.Equal(t, tt.retryAfter, first.Header.Get("Retry-After"))
			require.Equal(t, tt.isFinal, repeat.Replayed)
			require.Equal(t, 1, b.count(t, "orders"))
		})
	}
}
