package systemtest_test

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/webhook"
)

// The older state of an object arrives after the newer one, with a time in milliseconds or version 0.
// The version guard supersedes it, also after it was stored.
func TestWebhook_OlderState(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	standard := webhook.StandardWebhooks("ZXhhbXBsZS1zZWNyZXQtZXhhbXBsZS1zZWNyZXQtMzI=")
	custom := webhook.HMAC(webhook.HMACConfig{
		Secrets: []string{"example-secret"}, Header: "X-Signature", IDHeader: "Webhook-Id",
		Key: "/data/id", Version: "/version", OccurredAt: "/timestamp",
	})
	now := time.Now().UnixMilli()
	byTime := dedup.GuardConfig{Kind: dedup.OneKind, Version: dedup.ByTime}
	tests := []struct {
		name   string
		preset webhook.Preset
		guard  dedup.GuardConfig
	}{
		{name: "StandardMilliseconds", preset: standard, guard: byTime},
		{name: "HMACMilliseconds", preset: custom, guard: byTime},
		{name: "HMACVersionZero", preset: custom, guard: dedup.GuardConfig{Kind: dedup.OneKind}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setupDatabase(t)
			in := b.inbox(t, b.Pool, dedup.NewStore(b.Schema).VersionGuard(tt.guard)(effect), inbox.Config{Ordering: inbox.Strict})
			e := b.endpoint(t, in, tt.preset, webhook.Config{Endpoint: "shop"})
			for _, version := range []int64{1, 0} {
				body := fmt.Appendf(nil, `{"version":%d,"timestamp":%d,"data":{"id":"inv_1"}}`, version, now+version)
				require.Equal(t, http.StatusOK, e.status(t, body, map[string]string{"Webhook-Id": fmt.Sprint("v", version)}))
			}

			startWorker(t, in)

			testkit.Await(t, "both messages to end", func() bool { s := in.Stats(); return s.Processed+s.Superseded == 2 })
			b.requireOneEffectEach(t, []string{"shop:v1"})
		})
	}
}

// A newer event of Stripe superseded the event of another account. It also superseded a thin
// event, which carries no state.
func TestWebhook_StripeOlderEventRuns(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	tests := []struct {
		name string
		body string
		want []string
	}{
		{
			name: "OtherAccount", want: []string{"stripe:evt_1", "stripe:evt_0"},
			body: `{"id":"evt_%[1]d","account":"acct_%[1]d","created":170000000%[1]d,"data":{"object":{"id":"card_payments"}}}`,
		},
		{
			name: "Thin", want: []string{"stripe:evt_1", "stripe:evt_0"},
			body: `{"id":"evt_%[1]d","object":"v2.core.event","created":"2023-11-14T22:13:2%[1]dZ","related_object":{"id":"acct_1"}}`,
		},
		{
			name: "SameAccountIsGuarded", want: []string{"stripe:evt_1"},
			body: `{"id":"evt_%[1]d","account":"acct_1","created":170000000%[1]d,"data":{"object":{"id":"ch_1","description":"v2.core.event"}}}`,
		},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setupDatabase(t)
			guard := dedup.NewStore(b.Schema).VersionGuard(dedup.GuardConfig{Kind: dedup.OneKind, Version: dedup.ByTime})
			in := b.inbox(t, b.Pool, guard(effect), inbox.Config{})
			e := b.endpoint(t, nil, webhook.StripeConnect(stripeSecret), webhook.Config{Accept: in.Process, Timeout: time.Minute})

			for _, n := range []int{1, 0} {
				require.Equal(t, http.StatusOK, e.status(t, fmt.Appendf(nil, tt.body, n), nil))
			}

			b.requireOneEffectEach(t, tt.want)
		})
	}
}
