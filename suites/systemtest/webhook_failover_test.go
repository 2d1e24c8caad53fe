package systemtest_test

import (
	"context"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/pgserver"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/schema"
	"github.com/semel-go/semel/transports/webhook"
)

// A webhook timed out in its COMMIT while the standby was unavailable, and got a 503.
// The resend found the record and got a 200, and then the failover removed the message.
func TestFailover_ResentWebhook(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	pair := pgserver.StartPair(t, pgserver.PairConfig{})
	pool, err := pgxpool.New(t.Context(), pair.URL())
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	_, err = schema.Up(t.Context(), pool, schema.Default, 0)
	require.NoError(t, err)
	logger := slog.New(slog.DiscardHandler)
	in, err := inbox.New(pool, "billing", func(context.Context, pgx.Tx, *handler.Message) error { return nil }, inbox.Config{Logger: logger})
	require.NoError(t, err)
	_, err = in.StoreAll(t.Context(), nil) // runs the start checks
	require.NoError(t, err)
	preset := webhook.Stripe(stripeSecret)
	hook, err := webhook.NewHandler(in, preset, webhook.Config{Logger: logger})
	require.NoError(t, err)
	send := func() (status int) {
		w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodPost, "/hook", strings.NewReader(`{"id":"evt_1"}`))
		r.Header.Set("Content-Type", "application/json")
		if err := preset.Sign(r, time.Now()); err != nil {
			t.Error(err)
		}
		hook.ServeHTTP(w, r)
		return w.Code
	}
	const stored = `SELECT count(*) FROM semel.inbox_messages`

	pair.Standby.Stop()
	for pgserver.Query[int](t, pair.Primary, stored) == 0 { // the row appears when the request's timeout cancels the wait
		require.Equal(t, http.StatusServiceUnavailable, send())
		pair.Primary.Await(t, `SELECT count(*) = 0 FROM pg_stat_activity WHERE wait_event = 'SyncRep'`)
	}
	resent := make(chan int, 1)
	go func() { resent <- send() }()
	testkit.Await(t, "a resent webhook that ends or waits for the standby", func() bool { return len(resent) > 0 || pair.Primary.Waiting(t) > 0 })
	pair.Failover(t)
	status := <-resent
	for range 10 { // the first requests may meet connections to the former primary
		if status != http.StatusOK {
			status = send()
		}
	}

	require.Equal(t, http.StatusOK, status)
	require.Equal(t, 1, pgserver.Query[int](t, pair.Primary, stored), "the new primary has the acknowledged message")
}
