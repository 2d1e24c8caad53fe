package providers_test

import (
	"cmp"
	"context"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/control"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/webhook"
)

// Each preset answers before its provider gives up, and asks for the retention that docs/reference/providers.md lists.
//
// Checkout.com allows resends for 90 days, and other providers state no limit. Their presets kept 14 days.
func TestPresets_BringTheirLimits(t *testing.T) {
	t.Parallel()

	const day = 24 * time.Hour
	timeouts := map[string]time.Duration{"Paddle": 3 * time.Second, "Razorpay": 3 * time.Second, "Shopify": 3 * time.Second}
	retentions := map[string]time.Duration{
		"Adyen": 32 * day, "AdyenPlatform": 32 * day, "Paddle": 92 * day, "Razorpay": 17 * day, "Stripe": 32 * day, "StripeConnect": 32 * day,
		"CheckoutCom": 92 * day, "GoCardless": 92 * day, "Mollie": 92 * day, "PayPal": 92 * day, "Square": 92 * day, "StandardWebhooks": 92 * day,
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

// A product with 2,048 variants has about 1.2 MB. It got status 413.
func TestShopify_LargeProductIsHandled(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	in, preset := newInbox(t, pgtest.New(t)), webhook.Shopify("secret")
	variant := `{"title":"` + strings.Repeat("a", 600) + `"}`
	product := notice{
		`{"id":1,"variants":[` + strings.Repeat(variant+",", 2047) + variant + `]}`,
		map[string]string{"X-Shopify-Topic": "products/update", "X-Shopify-Webhook-Id": "1"},
	}

	require.Equal(t, http.StatusOK, respond(newHook(t, in, preset, signedAt), product.signedBy(t, preset)).Code)

	defer startWork(t, in)()
	testkit.Await(t, "the product is handled", func() bool { return in.Stats().Processed == 1 })
}

// Each preset admits the size that docs/reference/configuration.md lists, and no more.
func TestPresets_LimitTheBody(t *testing.T) {
	t.Parallel()

	limits := map[string]int64{"GitHub": 25 << 20, "Shopify": 25 << 20}
	for _, c := range ruleCases() {
		preset, limit := c.preset(c.withDefaults().secrets[0]), cmp.Or(limits[c.name], 5<<20)
		hook := newHook(t, &fakeStore{}, preset, signedAt)
		for declared, want := range map[int64]int{limit: http.StatusOK, limit + 1: http.StatusRequestEntityTooLarge} {
			r := c.payment.signedBy(t, preset)
			r.ContentLength = declared

			require.Equal(t, want, respond(hook, r).Code, c.name)
		}
	}
}
