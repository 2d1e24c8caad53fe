package main

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/inbox/inboxtest"
	"github.com/semel-go/semel/inbox/inboxtest/embedded"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
	"github.com/semel-go/semel/transports/webhook"
)

// The router stores webhooks in a pause. In an outage it answers 503, but only for the accounts
// of that database. Two pools stand for the two databases.
func TestRouter_Downtime(t *testing.T) {
	t.Parallel()

	db := inboxtest.DatabaseOn(t, embedded.URL(t))
	downtime := inboxkit.NewDowntime(t, db.Pool, "")
	lower, err := inbox.New(downtime.Pool, "balances", deposit, inbox.Config{})
	require.NoError(t, err)
	upper, err := inbox.New(db.Pool, "balances", deposit, inbox.Config{})
	require.NoError(t, err)
	hook, err := webhook.NewHandler(router{lower, upper}, webhook.StandardWebhooks(secret), webhook.Config{})
	require.NoError(t, err)
	post := func(account string) (status int) {
		req := httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/", strings.NewReader(`{"type":"deposit","data":{"id":"`+account+`"}}`))
		req.Header.Set("Content-Type", "application/json")
		req.Header.Set("Webhook-Id", "evt_"+account)
		require.NoError(t, webhook.StandardWebhooks(secret).Sign(req, time.Now()))
		resp := httptest.NewRecorder()
		hook.ServeHTTP(resp, req)
		return resp.Code
	}

	downtime.Pause("balances")
	require.Equal(t, http.StatusOK, post("1"))
	end := downtime.Outage()
	require.Equal(t, http.StatusServiceUnavailable, post("2"))
	require.Equal(t, http.StatusOK, post("63"))
	end()

	testkit.Await(t, "an accepted repeat", func() bool { return post("2") == http.StatusOK })
	var stored int
	require.NoError(t, db.Pool.QueryRow(t.Context(), `SELECT count(*) FROM semel.stored`).Scan(&stored))
	require.Equal(t, 3, stored)
}
