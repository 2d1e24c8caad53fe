package history_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/idempotency"
	"github.com/semel-go/semel/internal/operator/history"
	"github.com/semel-go/semel/internal/testkit/services"
)

func TestFind_Requests(t *testing.T) {
	t.Parallel()

	b := setup(t)
	keys, err := idempotency.New(b.Pool, "shop", idempotency.Config{Schema: b.Schema, Scope: func(*http.Request) string { return "ann\xff" }})
	require.NoError(t, err)
	mux := http.NewServeMux()
	mux.Handle("POST /carts/{token}", keys.Handler(func(w http.ResponseWriter, _ *http.Request, _ pgx.Tx) error {
		_, err := w.Write([]byte("paid"))
		return err
	}))
	r := httptest.NewRequest(http.MethodPost, "/carts/secret", nil)
	r.Header.Set("Idempotency-Key", `"k"`)
	mux.ServeHTTP(httptest.NewRecorder(), r)

	s, err := b.store.Find(t.Context(), b.Pool, "k")

	require.NoError(t, err)
	require.Len(t, s.Requests, 1)
	got := s.Requests[0]
	require.WithinDuration(t, got.CreatedAt.Add(24*time.Hour), got.KeepUntil, time.Minute)
	got.CreatedAt, got.KeepUntil = time.Time{}, time.Time{}
	require.Equal(t, history.Request{API: "shop", Key: "k", Scope: "ann\xff", Route: "POST /carts/{token}", Status: 200, Size: 5}, got)
}

func TestFind_SaysWhenRequestsAreMissing(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	tx, err := b.Pool.Begin(t.Context())
	require.NoError(t, err)
	defer func() { require.NoError(t, tx.Rollback(t.Context())) }()
	_, err = tx.Exec(t.Context(), `
		INSERT INTO responses (idempotency_key, scope, api, fingerprint, route, keep_until)
		SELECT '1', int4send(n), 'shop', gen_random_uuid(), 'POST', 'infinity' FROM generate_series(1, 101) AS n`)
	require.NoError(t, err)

	s, err := b.store.Find(t.Context(), tx, "1")
	require.NoError(t, err)
	require.Len(t, s.Requests, 100)
	require.Equal(t, []string{"More requests match: at most 100 are shown."}, cuts(s))

	_, err = tx.Exec(t.Context(), strings.ReplaceAll(`
		CREATE ROLE NAME; GRANT USAGE ON SCHEMA NAME TO NAME; GRANT SELECT ON ALL TABLES IN SCHEMA NAME TO NAME;
		REVOKE SELECT ON responses FROM NAME; SET LOCAL ROLE NAME`, "NAME", b.Schema))
	require.NoError(t, err)
	s, err = b.store.Find(t.Context(), tx, "1")
	require.NoError(t, err)
	require.Equal(t, []string{"Requests are missing: the database role lacks permission to read their responses."}, cuts(s))
}
