package main

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
)

// A repeated call creates a second configuration unless it has a key.
func TestAPI(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name    string
		key     string
		configs int
	}{
		{name: "WithKey", key: "mer_1", configs: 1},
		{name: "WithoutKey", configs: 2},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			b := setup(t)
			a := &api{pool: b.Pool}

			for range 2 {
				_, err := a.configure(t.Context(), configuration{MerchantID: "mer_1"}, tt.key)
				require.NoError(t, err)
			}

			require.Equal(t, tt.configs, b.Number(t, `SELECT count(*) FROM configurations`))
		})
	}
}

// A lost response is retryable, and the retry uses the same key.
func TestConfigure_LostResponse(t *testing.T) {
	t.Parallel()
	b := setup(t)
	a := &api{pool: b.Pool}
	a.firsts.Store(dropEvery - 1) // drop the next response
	server := httptest.NewServer(a)
	t.Cleanup(server.Close)
	event := approved{MerchantID: "mer_1"}

	err := configure(t.Context(), http.DefaultClient, server.URL, event)
	require.Error(t, err)
	require.False(t, handler.IsPermanent(err), "%v", err)
	require.NoError(t, configure(t.Context(), http.DefaultClient, server.URL, event))

	require.Equal(t, 1, b.Number(t, `SELECT count(*) FROM configurations`))
	require.Equal(t, 2, b.Number(t, `SELECT calls FROM idempotency_keys WHERE key = 'mer_1'`))
}

// An expired key or a rate limit made a dead letter of every message at once.
func TestConfigure_OnlyABadRequestIsPermanent(t *testing.T) {
	t.Parallel()

	for status, permanent := range map[int]bool{400: true, 422: true, 401: false, 403: false, 429: false} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) }))
		t.Cleanup(server.Close)

		err := configure(t.Context(), server.Client(), server.URL, approved{MerchantID: "mer_1"})

		require.Error(t, err)
		require.Equal(t, permanent, handler.IsPermanent(err), "status %d", status)
	}
}
