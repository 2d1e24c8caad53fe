package webhook_test

import (
	"context"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/transports/webhook"
)

// Every account has the object card_payments, so its id alone is no key.
func TestStripe_Accounts(t *testing.T) {
	t.Parallel()

	const (
		connected = `{"id":"evt_1","account":"acct_1","data":{"object":{"id":"card_payments"}}}`
		own       = `{"id":"evt_1","data":{"object":{"id":"card_payments"}}}`
	)
	tests := []struct {
		name     string
		preset   func(secrets ...string) webhook.Preset
		cfg      webhook.Config
		body     string
		key      string
		warnings int
	}{
		{name: "Connect", preset: webhook.StripeConnect, body: connected, key: "acct_1:card_payments"},
		{name: "ConnectWithoutAccount", preset: webhook.StripeConnect, body: own, key: "card_payments"},
		{name: "ConnectWithoutObject", preset: webhook.StripeConnect, body: `{"id":"evt_1","account":"acct_1"}`},
		{name: "Plain", preset: webhook.Stripe, body: connected, key: "card_payments", warnings: 1},
		{name: "PlainWithoutAccount", preset: webhook.Stripe, body: own, key: "card_payments"},
		{name: "PlainWithOwnKey", preset: webhook.Stripe, body: connected, cfg: webhook.Config{Key: func(*handler.Message) []byte { return nil }}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			preset := tt.preset("whsec_example_not_a_real_secret")
			b := setup(t, preset, tt.cfg)

			for range 2 {
				require.Equal(t, http.StatusOK, b.serve(provider{}.request(t, preset, tt.body, signedAt)).Code)
			}

			require.Equal(t, "stripe:evt_1", b.store.stored()[0].ID)
			require.Equal(t, tt.key, string(b.store.stored()[0].Key))
			require.Equal(t, tt.warnings, strings.Count(b.log.String(), "use webhook.StripeConnect"))
		})
	}
}

// Paddle gives up after 5 seconds, which was also the default of Timeout.
func TestPreset_Timeout(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name string
		cfg  webhook.Config
		want time.Duration
	}{
		{name: "Default", want: 3 * time.Second},
		{name: "Explicit", cfg: webhook.Config{Timeout: time.Minute}, want: time.Minute},
		{name: "LongReadTimeout", cfg: webhook.Config{ReadTimeout: 4 * time.Second}, want: 5 * time.Second},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			preset := webhook.Paddle("example-paddle-secret")
			b := setup(t, preset, tt.cfg)
			var deadline time.Time
			b.store.fail = func(ctx context.Context) error {
				deadline, _ = ctx.Deadline()
				return nil
			}
			began := time.Now()

			b.serve(provider{}.request(t, preset, `{"event_id":"evt_1"}`, signedAt))

			require.WithinRange(t, deadline.Add(-tt.want), began, time.Now())
		})
	}
}
