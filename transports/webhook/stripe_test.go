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

		thin           = `{"id":"evt_1","object":"v2.core.event","context":"acct_1","related_object":{"id":"card_payments"}}`
		ofOrganisation = `{"id":"evt_1","object":"event","context":"acct_0","data":{"object":{"id":"card_payments"}}}`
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
		{name: "ConnectThin", preset: webhook.StripeConnect, body: thin, key: "acct_1:card_payments"},
		{name: "ConnectThinInAnOrganisation", preset: webhook.StripeConnect, body: strings.Replace(thin, "acct_1", "acct_0/acct_1", 1), key: "acct_1:card_payments"},
		{name: "ConnectSnapshotOfAnOrganisation", preset: webhook.StripeConnect, body: ofOrganisation, key: "card_payments"},
		{name: "PlainThin", preset: webhook.Stripe, body: thin, key: "card_payments"},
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

// Stripe sends the test payments of connected accounts to a platform's live endpoint. They get status 200
// and are dropped, unless the endpoint belongs to a sandbox. Events of the own account are not affected.
func TestStripe_TestEventOfAConnectedAccount(t *testing.T) {
	t.Parallel()

	const (
		connectedTest = `"account":"acct_1","livemode":false`
		thinTest      = `"object":"v2.core.event","context":"acct_1","livemode":false`
	)
	tests := []struct {
		name    string
		preset  func(secrets ...string) webhook.Preset
		cfg     webhook.Config
		fields  string
		dropped bool
	}{
		{name: "Connect", preset: webhook.StripeConnect, fields: connectedTest, dropped: true},
		{name: "Plain", preset: webhook.Stripe, fields: connectedTest, dropped: true},
		{name: "ConnectInASandbox", preset: webhook.StripeConnect, cfg: webhook.Config{StripeSandbox: true}, fields: connectedTest},
		{name: "PlainInASandbox", preset: webhook.Stripe, cfg: webhook.Config{StripeSandbox: true}, fields: connectedTest},
		{name: "Live", preset: webhook.StripeConnect, fields: `"account":"acct_1","livemode":true`},
		{name: "NoMode", preset: webhook.StripeConnect, fields: `"account":"acct_1"`},
		{name: "NullMode", preset: webhook.StripeConnect, fields: `"account":"acct_1","livemode":null`},
		{name: "ModeOfAnotherType", preset: webhook.StripeConnect, fields: `"account":"acct_1","livemode":"true"`},
		{name: "OwnAccount", preset: webhook.StripeConnect, fields: `"account":null,"livemode":false`},

		{name: "Thin", preset: webhook.StripeConnect, fields: thinTest, dropped: true},
		{name: "ThinInASandbox", preset: webhook.StripeConnect, cfg: webhook.Config{StripeSandbox: true}, fields: thinTest},
		{name: "ThinAndLive", preset: webhook.StripeConnect, fields: `"object":"v2.core.event","context":"acct_1","livemode":true`},
		{name: "ThinOfTheOwnAccount", preset: webhook.StripeConnect, fields: `"object":"v2.core.event","context":null,"livemode":false`},
		{name: "ThinOfAnOrganisation", preset: webhook.Stripe, fields: thinTest},
		{name: "SnapshotOfAnOrganisation", preset: webhook.StripeConnect, fields: `"object":"event","context":"acct_0","livemode":false`},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			preset := tt.preset("whsec_example_not_a_real_secret")
			b := setup(t, preset, tt.cfg)

			for range 2 {
				require.Equal(t, http.StatusOK, b.serve(provider{}.request(t, preset, `{"id":"evt_1",`+tt.fields+`}`, signedAt)).Code)
			}

			want, lines := webhook.Stats{Stored: 1, Duplicate: 1}, 0
			if tt.dropped {
				want, lines = webhook.Stats{NotLive: 2}, 1
			}
			require.Equal(t, want, b.Stats())
			require.Equal(t, lines, strings.Count(b.log.String(), "Config.StripeSandbox"))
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
