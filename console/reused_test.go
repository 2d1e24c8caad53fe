package console_test

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/console"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/consoletest"
	"github.com/semel-go/semel/internal/testkit/pgtest"
)

// "Run now" goes on after its response, and the server reuses the memory of the request. The work still
// finds its messages, and records the operator's name.
func TestReusedMemory_RunNow(t *testing.T) {
	t.Parallel()

	b := setup(t)
	b.Delay(t, 1, 3, "no carrier for %s")
	overwritten, config := make(chan struct{}), b.Pool.Config()
	config.ConnConfig.Tracer = pgtest.Tracer{BeforeQuery: func(s pgtest.Statement) {
		if slices.Contains(s.Args, any("ann")) {
			<-overwritten
		}
	}}
	pool, err := pgxpool.NewWithConfig(t.Context(), config)
	require.NoError(t, err)
	defer pool.Close()
	var memory testkit.Reused
	h := console.New(pool, console.Config{Schema: b.Schema, Logger: slog.New(slog.DiscardHandler), Authorize: func(r *http.Request) console.Access {
		access := consoletest.Authorize(r)
		if r.Method == http.MethodPost {
			access.Name = memory.Text(access.Name)
			r.Form.Set("cause", memory.Text(r.Form.Get("cause")))
			r.Form.Set("search", memory.Text("carrier"))
		}
		return access
	}})
	defer h.Close()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_ = r.ParseForm() // the console reports an unreadable form
		h.ServeHTTP(w, r)
		if r.Method == http.MethodPost {
			memory.Overwrite()
			close(overwritten)
		}
	}))
	defer server.Close()
	p := visit(t, server.URL+"/ann/").get("waiting")
	h.WaitForNoCount()

	p.press("Run 3 now").says(http.StatusOK, "3 messages are waiting") // the action may or may not have ended by now

	testkit.AwaitWithin(t, "three decisions of ann", 20*time.Second, func() bool {
		var n int
		require.NoError(t, b.Pool.QueryRow(t.Context(), `SELECT count(*) FROM decisions WHERE decided_by = 'ann'`).Scan(&n))
		return n == 3
	})
}
