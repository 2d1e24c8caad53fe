package idempotency_test

import (
	"errors"
	"net/http"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/idempotency"
)

// A handler answered through its framework's writer, so the client had a 201 before the commit,
// and its repeat got an empty 200. Such an adapter calls Keys.Handler for each request.
func TestWarning_NothingWritten(t *testing.T) {
	t.Parallel()

	b := setup(t)
	keys, mux := b.keys(t, idempotency.Config{}), http.NewServeMux()
	bypass := func(outer http.ResponseWriter, r *http.Request) {
		keys.Handler(func(_ http.ResponseWriter, r *http.Request, tx pgx.Tx) error {
			return placeOrder(outer, r, tx)
		}).ServeHTTP(outer, r)
	}
	mux.HandleFunc("POST /orders", bypass)
	mux.HandleFunc("PUT /orders", bypass)
	mux.Handle("PATCH /orders", keys.Handler(placeOrder))

	for _, method := range []string{"POST", "PUT", "PATCH"} {
		for _, key := range []string{"a", "b"} {
			r := newRequest(method+key, "a book")
			r.Method = method
			require.Equal(t, 201, serve(mux, r).Status)
		}
	}

	require.Equal(t, 6, b.count(t, "orders"))
	require.Len(t, b.log.Lines("WARN", "without writing a response", "POST /orders"), 1)
	require.Len(t, b.log.Lines("WARN", "without writing a response", "PUT /orders"), 1)
	require.False(t, b.log.Has("PATCH"))
}

// A handler asked its client to try again, and returned nil. The client got that
// stored answer for a day, and the log was silent.
func TestWarning_TemporaryRefusalStored(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name       string
		status     int
		retryAfter string
		err        error
		warnings   int
	}{
		{name: "RateLimit", status: 429, retryAfter: "1", warnings: 1},
		{name: "RateLimitWithoutDelay", status: 429, warnings: 1},
		{name: "Busy", status: 409, retryAfter: "1", warnings: 1},
		{name: "Timeout", status: 408, warnings: 1},
		{name: "TooEarly", status: 425, warnings: 1},
		{name: "FinalConflict", status: 409},
		{name: "AcceptedForPolling", status: 202, retryAfter: "1"},
		{name: "Remedy", status: 429, retryAfter: "1", err: errors.New("over the limit")},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			keys := b.keys(t, idempotency.Config{})
			h := keys.Handler(func(w http.ResponseWriter, _ *http.Request, _ pgx.Tx) error {
				if tt.retryAfter != "" {
					w.Header().Set("Retry-After", tt.retryAfter)
				}
				w.WriteHeader(tt.status)
				return tt.err
			})

			require.Equal(t, tt.status, post(h, "a").Status)
			require.Equal(t, tt.retryAfter, post(h, "b").Header.Get("Retry-After"))

			require.Equal(t, tt.err == nil, post(keys.Handler(placeOrder), "a").Replayed)
			require.Len(t, b.log.Lines("WARN", "return an error"), tt.warnings)
		})
	}
}
