package routers_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/gin-gonic/gin"
	"github.com/labstack/echo/v4"
	echov5 "github.com/labstack/echo/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/transports/webhook"
)

// An endpoint for webhooks needs only the framework's own adapter, as docs/guides/adopting.md shows.
func TestWebhook(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name  string
		mount func(hook http.Handler) http.Handler
	}{
		{name: "Gin", mount: func(hook http.Handler) http.Handler {
			router := gin.New()
			router.POST("/webhooks/stripe", gin.WrapH(hook))
			return router
		}},
		{name: "Echo4", mount: func(hook http.Handler) http.Handler {
			router := echo.New()
			router.POST("/webhooks/stripe", echo.WrapHandler(hook))
			return router
		}},
		{name: "Echo5", mount: func(hook http.Handler) http.Handler {
			router := echov5.New()
			router.POST("/webhooks/stripe", echov5.WrapHandler(hook))
			return router
		}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			const secret = "whsec_only_for_tests"
			db := pgtest.New(t)
			in, err := inbox.New(db.Pool, "billing", handler.Skip, inbox.Config{Schema: db.Schema})
			require.NoError(t, err)
			hook, err := webhook.NewHandler(in, webhook.Stripe(secret), webhook.Config{Timeout: time.Minute})
			require.NoError(t, err)
			server := httptest.NewServer(tt.mount(hook))
			t.Cleanup(server.Close)

			require.Equal(t, http.StatusUnauthorized, postWebhook(t, server, "whsec_another_secret"))
			require.Equal(t, http.StatusOK, postWebhook(t, server, secret))
			require.Equal(t, http.StatusOK, postWebhook(t, server, secret))

			var stored int
			require.NoError(t, db.Pool.QueryRow(t.Context(), `SELECT count(*) FROM stored`).Scan(&stored))
			require.Equal(t, 1, stored)
		})
	}
}

func postWebhook(t *testing.T, server *httptest.Server, secret string) (status int) {
	t.Helper()
	body := strings.NewReader(`{"id": "evt_7", "type": "invoice.paid"}`)
	request, err := http.NewRequestWithContext(t.Context(), http.MethodPost, server.URL+"/webhooks/stripe", body)
	require.NoError(t, err)
	request.Header.Set("Content-Type", "application/json")
	require.NoError(t, webhook.Stripe(secret).Sign(request, time.Now()))
	response, err := server.Client().Do(request)
	require.NoError(t, err)
	require.NoError(t, response.Body.Close())
	return response.StatusCode
}
