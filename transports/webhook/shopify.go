package webhook

import (
	"strings"
	"time"
)

// Shopify is the preset of Shopify's webhooks in JSON. A secret is the app's client secret.
// Shopify's newer Events have other headers, and this preset refuses them.
//
// Signed: every byte of the body. Id, topic, shop and time are unsigned headers, so an
// attacker who captures a request can replay it with other values.
//
// The message: id, type and time are the headers X-Shopify-Webhook-Id, X-Shopify-Topic and
// X-Shopify-Triggered-At. The key is the shop, the topic's resource and the body's id, as in
// "one.myshopify.com/orders/42". The message keeps the header x-shopify-shop-domain.
// X-Shopify-Event-Id is no id of a notification: several subscriptions share it, with different bodies.
//
// Stable: all of the body.
//
// Shopify waits 5 seconds for an answer, so [Config.Timeout] defaults to 3 seconds.
// It retries for 4 hours, which the default retention covers.
// A product can have 2,048 variants, so [Config.MaxBody] defaults to 25 MB.
//
// Open point: an older page of Shopify deduplicates by X-Shopify-Event-Id. The preset follows the
// current page, so the notification of each subscription runs.
//
// Source: shopify.dev/docs/apps/build/webhooks/verify-deliveries.
func Shopify(secrets ...string) Preset {
	p := HMAC(HMACConfig{
		Name: "shopify", Secrets: secrets, Header: "X-Shopify-Hmac-Sha256", Encoding: Base64,
		Events: shopifyEvents, ContentTypes: []string{"application/json"},
	})
	p.traits.headers = []string{"x-shopify-shop-domain", "x-shopify-event-id", "x-shopify-api-version"}
	p.traits.timeout = 3 * time.Second
	p.traits.maxBody = largeMaxBody
	return p
}

func shopifyEvents(r *Request) []Event {
	var body struct {
		ID text `json:"id"`
	}
	if !decode(r.Body, &body) {
		return []Event{{}}
	}
	e := Event{
		ID:         r.Header.Get("X-Shopify-Webhook-Id"),
		Type:       r.Header.Get("X-Shopify-Topic"),
		OccurredAt: eventTime(r.Header.Get("X-Shopify-Triggered-At")),
	}
	if body.ID != "" {
		resource, _, _ := strings.Cut(e.Type, "/")
		e.Key = r.Header.Get("X-Shopify-Shop-Domain") + "/" + resource + "/" + string(body.ID)
	}
	return []Event{e}
}
