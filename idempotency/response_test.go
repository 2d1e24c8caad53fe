package idempotency_test

import (
	"cmp"
	"fmt"
	"net/http"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/idempotency"
	"github.com/semel-go/semel/internal/testkit/services"
)

// The first response and its repeat equal the one that net/http sends for the same handler.
func TestResponse_AsWithoutKeys(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	tests := []struct {
		name, method string
		write        func(w http.ResponseWriter)
	}{
		{name: "Nothing", write: func(http.ResponseWriter) {}},
		{name: "SniffedType", write: func(w http.ResponseWriter) { fmt.Fprint(w, "<html>") }},
		{name: "SuppressedType", write: func(w http.ResponseWriter) { w.Header()["Content-Type"] = nil; fmt.Fprint(w, "<html>") }},
		{name: "BinaryBody", write: func(w http.ResponseWriter) { fmt.Fprint(w, "\n\n\x00\xff\"a\"\n") }},
		{name: "Latin1Header", write: func(w http.ResponseWriter) { w.Header().Set("Content-Disposition", "a; filename=\"M\xfcller\"") }},
		{name: "LineBreakInHeader", write: func(w http.ResponseWriter) { w.Header().Set("Note", "a\n\nb") }},
		{name: "SeveralValues", write: func(w http.ResponseWriter) { w.Header()["Link"] = []string{"b", "", "a"} }},
		{name: "LateHeader", write: func(w http.ResponseWriter) { w.WriteHeader(http.StatusAccepted); w.Header().Set("Late", "1") }},
		{name: "LateStatus", write: func(w http.ResponseWriter) { fmt.Fprint(w, "a"); w.WriteHeader(http.StatusBadGateway) }},
		{name: "EarlyHints", write: func(w http.ResponseWriter) { w.WriteHeader(http.StatusEarlyHints); w.WriteHeader(http.StatusCreated) }},
		{name: "NoContent", write: func(w http.ResponseWriter) { w.WriteHeader(http.StatusNoContent); fmt.Fprint(w, "a") }},
		{name: "Head", method: http.MethodHead, write: func(w http.ResponseWriter) { fmt.Fprint(w, "abc") }},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			bare := listen(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { tt.write(w) }))
			keyed := listen(t, b.keys(t, idempotency.Config{}).Handler(func(w http.ResponseWriter, _ *http.Request, _ pgx.Tx) error {
				tt.write(w)
				return nil
			}))
			request := func() *http.Request {
				r := newRequest("k", "")
				r.Method = cmp.Or(tt.method, http.MethodPost)
				return r
			}
			want, err := send(bare, request())
			require.NoError(t, err)

			for _, want := range []answer{want, want.replayed()} {
				got, err := send(keyed, request())
				require.NoError(t, err)
				require.Equal(t, want, got)
			}
		})
	}
}

// The headers of outer middleware belong to each request. The handler's cookies are sent once.
func TestResponse_OuterHeadersAndCookies(t *testing.T) {
	t.Parallel()

	b := setup(t)
	inner := b.keys(t, idempotency.Config{}).Handler(func(w http.ResponseWriter, _ *http.Request, _ pgx.Tx) error {
		w.Header().Set("Cache-Control", "private")
		w.Header().Add("Vary", "Accept")
		w.Header().Add("Set-Cookie", "session=secret")
		w.Header()["set-cookie"] = []string{"lower=secret"}
		w.Header().Set("Trailer", "Checksum")
		return nil
	})
	requests := 0
	h := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requests++
		w.Header().Set("Request-Id", fmt.Sprint(requests))
		w.Header().Set("Cache-Control", "no-store")
		w.Header().Add("Vary", "Origin")
		w.Header().Add("Set-Cookie", "outer=1")
		inner.ServeHTTP(w, r)
	})

	require.Equal(t, http.Header{
		"Request-Id": {"1"}, "Cache-Control": {"private"}, "Vary": {"Origin", "Accept"},
		"Set-Cookie": {"outer=1", "session=secret"}, "set-cookie": {"lower=secret"},
	}, post(h, "k").Header)
	require.Equal(t, http.Header{
		"Request-Id": {"2"}, "Cache-Control": {"private"}, "Vary": {"Origin", "Accept"}, "Set-Cookie": {"outer=1"},
	}, post(h, "k").Header)
}
