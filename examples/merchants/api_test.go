package main

import (
	"net/http"
	"net/http/httptest"
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/examples/internal/example"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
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

// provision passes the approval of a merchant to a consumer, which calls h as its API.
func (b *testBundle) provision(t *testing.T, h http.Handler) (handler.Outcome, error) {
	t.Helper()
	server := httptest.NewServer(h)
	t.Cleanup(server.Close)
	c := childConfig{Services: example.Services{Schema: b.Name}, API: server.URL}
	p, err := newConfigurationAPI(b.Pool, c)
	require.NoError(t, err)
	in, err := inbox.New(b.Pool, provisioning, configure(p), inbox.Config{Schema: b.Name, Logger: c.Logger()})
	require.NoError(t, err)
	return in.Process(t.Context(), &handler.Message{ID: "evt_1", Payload: []byte(`{"merchant_id": "mer_1"}`)})
}

// A lost response is retryable, and the retry uses the same key.
func TestConfigure_LostResponse(t *testing.T) {
	t.Parallel()
	b := setup(t)
	a := &api{pool: b.Pool}
	a.firsts.Store(dropEvery - 1) // drop the next response

	outcome, err := b.provision(t, a)

	require.NoError(t, err)
	require.Equal(t, handler.Processed, outcome)
	require.Equal(t, 1, b.Number(t, `SELECT count(*) FROM configurations`))
	require.Equal(t, 1, b.Number(t, `SELECT count(*) FROM provisioned`))
	require.Equal(t, 2, b.Number(t, `SELECT calls FROM idempotency_keys`))
}

// An expired key or a rate limit made a dead letter of every message at once. Such a message must wait instead.
func TestConfigure_OnlyABadRequestIsPermanent(t *testing.T) {
	t.Parallel()

	for status, permanent := range map[int]bool{400: true, 422: true, 401: false, 403: false, 429: false} {
		t.Run(strconv.Itoa(status), func(t *testing.T) {
			t.Parallel()
			refuse := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) })

			outcome, err := setup(t).provision(t, refuse)
			if err != nil { // while the breaker is open, the message stays with its source
				require.ErrorContains(t, err, "status "+strconv.Itoa(status))
			}
			require.NotEqual(t, handler.Processed, outcome)
			require.Equal(t, permanent, outcome == handler.Dead)
		})
	}
}
