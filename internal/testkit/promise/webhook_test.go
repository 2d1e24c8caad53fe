package promise_test

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/tables/inboxstore"
	"github.com/semel-go/semel/transports/webhook"
)

func TestAResentWebhookHasOneEffectAndAForgedOneNone(t *testing.T) {
	t.Parallel()

	const key = "a made-up key of the provider"
	b := setup(t)
	in := b.consumer(t, writeInvoice)
	provider := webhook.StandardWebhooks("whsec_" + base64.StdEncoding.EncodeToString([]byte(key)))
	hook, err := webhook.NewHandler(in, provider, webhook.Config{Timeout: time.Minute, Logger: slog.New(slog.DiscardHandler)})
	require.NoError(t, err)
	post := func(id, key string) int {
		response := httptest.NewRecorder()
		hook.ServeHTTP(response, signedRequest(id, key))
		return response.Code
	}

	require.Equal(t, http.StatusOK, post("evt_1", key))
	require.Equal(t, http.StatusOK, post("evt_1", key))
	require.Equal(t, http.StatusUnauthorized, post("evt_2", "a guessed key"))

	stored, err := inboxstore.New(b.Schema).List(t.Context(), b.Pool, inboxstore.Filter{})
	require.NoError(t, err)
	require.Len(t, stored, 1)
	background(t, in.Work)
	b.awaitInvoices(t, 1)
	require.Equal(t, []string{"standard:evt_1"}, b.invoices(t))
}

// signedRequest returns a request in the format of Standard Webhooks.
func signedRequest(id, key string) *http.Request {
	const body = `{"type": "order.paid"}`
	now := fmt.Sprint(time.Now().Unix())
	mac := hmac.New(sha256.New, []byte(key))
	mac.Write([]byte(id + "." + now + "." + body))
	request := httptest.NewRequest(http.MethodPost, "/", strings.NewReader(body))
	request.Header.Set("Content-Type", "application/json")
	request.Header.Set("Webhook-Id", id)
	request.Header.Set("Webhook-Timestamp", now)
	request.Header.Set("Webhook-Signature", "v1,"+base64.StdEncoding.EncodeToString(mac.Sum(nil)))
	return request
}
