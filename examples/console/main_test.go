package main

import (
	"context"
	"errors"
	"io"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/schema"
)

// The program needs no database of the visitor, and ends cleanly.
func TestRun(t *testing.T) {
	services.Slow(t)
	t.Setenv("DATABASE_URL", "")
	ctx, interrupt := context.WithCancel(t.Context())
	var out testkit.Log
	ended := make(chan error, 1)
	go func() { ended <- run(ctx, "127.0.0.1:0", &out) }()
	defer func() {
		interrupt()
		require.NoError(t, <-ended)
	}()
	require.Eventually(t, func() bool { return out.Has("Ctrl-C") || len(ended) > 0 }, 5*time.Minute, 100*time.Millisecond)
	address := regexp.MustCompile(`http://127.0.0.1:\d+/console/`).FindString(out.String())
	printed := regexp.MustCompile(`DATABASE_URL='(.*)' semel status -schema (\w+)`).FindStringSubmatch(out.String())
	require.NotEmpty(t, printed, out.String())
	conn, err := pgx.Connect(ctx, printed[1])
	require.NoError(t, err)
	require.NoError(t, errors.Join(schema.Check(ctx, conn, printed[2]), conn.Close(ctx)))

	for page, want := range map[string]string{"": "are dead-lettered", "waiting": "Run 24 now", "accounts": "2 are down", "timers": "renew:cus_1", "message?q=cus_1": "15 messages"} {
		testkit.Await(t, want, func() bool {
			req, err := http.NewRequestWithContext(ctx, http.MethodGet, address+page, nil)
			require.NoError(t, err)
			resp, err := http.DefaultClient.Do(req)
			require.NoError(t, err)
			body, err := io.ReadAll(resp.Body)
			require.NoError(t, errors.Join(err, resp.Body.Close()))
			return strings.Contains(string(body), want)
		})
	}
}
