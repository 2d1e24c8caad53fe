package idempotency_test

import (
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
