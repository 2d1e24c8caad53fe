package idempotency_test

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/idempotency"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
)

func TestRequest_KeyForms(t *testing.T) {
	t.Parallel()

	b := setup(t)
	h := b.keys(t, idempotency.Config{}).Handler(placeOrder)
	for bare, quoted := range map[string]string{
		"8e03978e-40d5-43e8-bc93-6894a57f9324": `"8e03978e-40d5-43e8-bc93-6894a57f9324"`,
		`it's a "b" \ %s`:                      `"it's a \"b\" \\ %s"`,
		strings.Repeat(`\`, 255):               `"` + strings.Repeat(`\\`, 255) + `"`,
	} {
		first := post(h, bare)
		require.Equal(t, 201, first.Status)
		require.Equal(t, first.replayed(), post(h, quoted))
	}
}

// An invalid request is refused before it needs a connection.
func TestRequest_Refused(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	header := func(name string, values ...string) func(*http.Request) {
		return func(r *http.Request) { r.Header[name] = values }
	}
	chunked := func(body io.Reader) func(*http.Request) {
		return func(r *http.Request) { r.ContentLength, r.Body = -1, io.NopCloser(body) }
	}
	tests := []struct {
		name   string
		change func(*http.Request)
		status int
	}{
		{"NoKey", header("Idempotency-Key"), 400},
		{"EmptyKey", header("Idempotency-Key", ""), 400},
		{"EmptyQuotedKey", header("Idempotency-Key", `""`), 400},
		{"TwoKeys", header("Idempotency-Key", "a", "b"), 400},
		{"LongKey", header("Idempotency-Key", strings.Repeat("k", 256)), 400},
		{"OpenQuote", header("Idempotency-Key", `"k\"`), 400},
		{"UnknownEscape", header("Idempotency-Key", `"\x6b"`), 400},
		{"ControlInKey", header("Idempotency-Key", "a\x00"), 400},
		{"NotASCII", header("Idempotency-Key", "a\xff"), 400},
		{"NoScope", header("Account"), 500},
		{"LongScope", header("Account", strings.Repeat("a", 256)), 500},
		{"DeclaredTooLarge", func(r *http.Request) { r.ContentLength = 11 }, 413},
		{"TooLarge", chunked(strings.NewReader("12345678901")), 413},
		{"CutBody", chunked(iotest.ErrReader(io.ErrUnexpectedEOF)), 400},
		{"BodyReadBefore", func(r *http.Request) { _, _ = io.ReadAll(r.Body) }, 500},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			h := b.keys(t, idempotency.Config{MaxBody: 10}).Handler(placeOrder)
			r := newRequest("k", "1234567890")
			tt.change(r)
			before := b.Pool.Stat().AcquireCount()

			a := serve(h, r)

			require.Equal(t, tt.status, a.Status)
			require.Contains(t, a.Body, fmt.Sprintf(`{"status":%d,`, tt.status))
			require.Equal(t, tt.status == 500, b.log.Has("ERROR"))
			require.Equal(t, before, b.Pool.Stat().AcquireCount())
			require.Equal(t, 201, serve(h, newRequest("k", "1234567890")).Status)
		})
	}
}

// A client sends half of its body, to a server without a ReadTimeout.
func TestRequest_SlowBody(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	server := listen(t, b.keys(t, idempotency.Config{Timeout: 50 * time.Millisecond}).Handler(placeOrder))
	b.requireTimeoutOfHalfABody(t, server)
}

// The server's own ReadTimeout ended a slow upload. The answer was 400, which clients do not retry.
func TestRequest_ServersReadTimeout(t *testing.T) {
	t.Parallel()

	b := setup(t)
	server := httptest.NewUnstartedServer(b.keys(t, idempotency.Config{Timeout: time.Minute}).Handler(placeOrder))
	server.Config.ReadHeaderTimeout, server.Config.ReadTimeout = time.Minute, 50*time.Millisecond
	server.Start()
	defer server.Close()
	b.requireTimeoutOfHalfABody(t, server)
}

func (b *testBundle) requireTimeoutOfHalfABody(t *testing.T, server *httptest.Server) {
	t.Helper()
	before := b.Pool.Stat().AcquireCount()
	conn, err := new(net.Dialer).DialContext(t.Context(), "tcp", server.Listener.Addr().String())
	require.NoError(t, err)
	defer func() { _ = conn.Close() }()
	require.NoError(t, conn.SetDeadline(time.Now().Add(30*time.Second)))

	fmt.Fprint(conn, "POST /orders HTTP/1.1\r\nHost: shop\r\nAccount: ann\r\nIdempotency-Key: k\r\nContent-Length: 6\r\n\r\na b")

	resp, err := http.ReadResponse(bufio.NewReader(conn), nil)
	require.NoError(t, err)
	defer func() { _ = resp.Body.Close() }()
	require.Equal(t, 408, resp.StatusCode)
	require.Equal(t, before, b.Pool.Stat().AcquireCount())
}

// A client gives up while the handler runs, and the handler returns nil without finishing.
// Nothing is kept, and no operator is alarmed.
func TestRequest_ClientDisconnects(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	keys := b.keys(t, idempotency.Config{})
	ctx, disconnect := context.WithCancel(t.Context())
	server := listen(t, keys.Handler(afterInsert(func(_ http.ResponseWriter, r *http.Request, _ pgx.Tx) error {
		disconnect()
		<-r.Context().Done()
		return nil
	})))

	_, err := send(server, newRequest("k", "a book").WithContext(ctx))
	server.Close()

	require.ErrorIs(t, err, context.Canceled)
	require.Empty(t, b.log.String())
	require.Equal(t, "order 2: a book", post(keys.Handler(placeOrder), "k").Body)
	require.Equal(t, 1, b.count(t, "orders"))
}

// A handler hangs and ignores its context, as in a frozen process. The server frees its key.
func TestRequest_FrozenHandler(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	other := b.keys(t, idempotency.Config{}).Handler(placeOrder)
	var second answer
	frozen := b.keys(t, idempotency.Config{Timeout: 200 * time.Millisecond}).Handler(afterInsert(func(http.ResponseWriter, *http.Request, pgx.Tx) error {
		second = repeat(t, other, "k")
		return nil
	}))

	// On a busy machine, the time may be up before the handler starts. The next request then
	// gets 409 until the server has ended that transaction.
	var first answer
	testkit.Await(t, "the start of the handler", func() bool {
		first = post(frozen, "k")
		return second.Status != 0
	})

	require.Equal(t, 503, first.Status)
	require.Equal(t, 201, second.Status)
	require.Equal(t, second.replayed(), post(other, "k"))
	require.Equal(t, 1, b.count(t, "orders"))
}

// The handler's copy shows all that the server and the router have added to the request.
// It lacked the value by which a handler knows that an optional body is absent.
func TestRequest_AsWithoutKeys(t *testing.T) {
	t.Parallel()

	b, mux := setup(t), http.NewServeMux()
	mux.Handle("POST /{kind}", b.keys(t, idempotency.Config{}).Handler(func(w http.ResponseWriter, r *http.Request, _ pgx.Tx) error {
		_, hasServer := r.Context().Value(http.ServerContextKey).(*http.Server)
		fmt.Fprintf(w, "%s server=%t empty=%t trailer=%s", r.PathValue("kind"), hasServer, r.Body == http.NoBody, r.Trailer.Get("Checksum"))
		return nil
	}))
	server := listen(t, mux)
	empty, chunked := newRequest("a", ""), newRequest("b", "a book")
	empty.Body = http.NoBody
	chunked.ContentLength, chunked.Trailer = -1, http.Header{"Checksum": {"42"}}
	chunked.Header.Set("Expect", "100-continue")

	for want, r := range map[string]*http.Request{
		"orders server=true empty=true trailer=":    empty,
		"orders server=true empty=false trailer=42": chunked,
	} {
		a, err := send(server, r)
		require.NoError(t, err)
		require.Equal(t, want, a.Body)
	}
}
