package providers_test

import (
	"cmp"
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/control"
	"github.com/semel-go/semel/transports/webhook"
)

// Each preset answers before its provider gives up, and asks for the retention that docs/providers.md lists.
func TestPresets_BringTheirLimits(t *testing.T) {
	t.Parallel()

	const day = 24 * time.Hour
	timeouts := map[string]time.Duration{"Paddle": 3 * time.Second, "Razorpay": 3 * time.Second, "Shopify": 3 * time.Second}
	retentions := map[string]time.Duration{
		"Adyen": 32 * day, "AdyenPlatform": 32 * day, "Paddle": 92 * day, "Razorpay": 17 * day, "Stripe": 32 * day, "StripeConnect": 32 * day,
	}
	for _, c := range ruleCases() {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()

			synctest.Test(t, func(t *testing.T) {
				preset := c.preset(c.withDefaults().secrets[0])
				b := setup(t, preset, webhook.Config{})
				var deadline time.Time
				var retention time.Duration
				b.store.observe = func(ctx context.Context) {
					deadline, _ = ctx.Deadline()
					retention = control.Retention(ctx)
				}

				c.requireAccepted(t, b.serve(c.payment.signedBy(t, preset)))

				require.Equal(t, cmp.Or(timeouts[c.name], 5*time.Second), time.Until(deadline))
				require.Equal(t, retentions[c.name], retention)
			})
		})
	}
}
