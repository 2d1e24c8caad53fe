package providers_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/brokers/producers"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/internal/testkit/vectors"
	"github.com/semel-go/semel/transports/webhook"
)

// vectorPreset makes the preset for a file.
type vectorPreset func(file *vectors.File) webhook.Preset

func withSecrets(preset func(secrets ...string) webhook.Preset) vectorPreset {
	return func(file *vectors.File) webhook.Preset { return preset(file.Config.Secrets...) }
}

// The requests of each file go, in order, to an empty inbox.
func TestProviders_Vectors(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	tests := []struct {
		file   string
		preset vectorPreset
	}{
		{"adyen", withSecrets(webhook.Adyen)},
		{"adyen-platform", withSecrets(webhook.AdyenPlatform)},
		{"gocardless", withSecrets(webhook.GoCardless)},
		{"mollie", withSecrets(webhook.Mollie)},
		{"mollie-classic", withSecrets(webhook.MollieClassic)},
		{"paddle", withSecrets(webhook.Paddle)},
		{"razorpay", withSecrets(webhook.Razorpay)},
		{"shopify", withSecrets(webhook.Shopify)},
		{"square", func(file *vectors.File) webhook.Preset {
			return webhook.Square(file.Config.URL, file.Config.Secrets...)
		}},
		{"checkout", withSecrets(webhook.CheckoutCom)},
		{"stripe", withSecrets(webhook.Stripe)},
	}
	for _, tt := range tests {
		t.Run(tt.file, func(t *testing.T) {
			t.Parallel()

			file := vectors.Read(t, "../../transports/webhook/testdata/vectors/"+tt.file+".json")
			preset := tt.preset(file)

			file.Check(t, newInbox(t, pgtest.New(t)), preset)
			require.Contains(t, producers.WebhookPresets(), preset.Name(), "the search by a provider's id needs this name")
		})
	}
}
