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
// "one.myshopify.com/orders/42". The message keeps the x-shopify-shop-domain header.
// X-Shopify-Event-Id does not identify a notification: several subscriptions share it, with different bodies.
//
// If the body has no id, the key ends with the entity's other ids, as in ".../inventory_levels/ITEM/LOCATION".
// That holds for inventory levels, discounts, companies, listings, products of a feed, payment
// methods, billing cycles, app charges, email consents and locales.
//
// A topic that describes one change has no key, such as orders/edited, returns/update and those of
// fulfillment orders. With a key, a version guard could skip such an event, which no later event replaces.
// Without one it fails in a guard, so keep its route outside the guard, or set dedup.GuardConfig.Optional.
// If you use no guard, [Config.Key] can order such events.
//
// Compared between deliveries: all of the body.
//
// Shopify waits 5 seconds for a response, so [Config.Timeout] defaults to 3 seconds.
// It retries for 4 hours, which the default retention covers.
// A product can have 2,048 variants, so [Config.MaxBody] defaults to 25 MiB.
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
	// The message keeps these headers of the request.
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
		return []Event{{}} // an event without an ID becomes a dead letter, which keeps the body
	}
	e := Event{
		ID:         r.Header.Get("X-Shopify-Webhook-Id"),
		Type:       r.Header.Get("X-Shopify-Topic"),
		OccurredAt: eventTime(r.Header.Get("X-Shopify-Triggered-At")),
	}
	id := string(body.ID)
	if id == "" {
		id = shopifyFamilies.key(e.Type, r.Body)
	}
	resource, _, _ := strings.Cut(e.Type, "/")
	e.Key = qualified(r.Header.Get("X-Shopify-Shop-Domain")+"/"+resource+"/", id)
	return []Event{e}
}

// shopifyFamilies locates the entity's id for the topics whose body has no member id. See [eventFamily].
var shopifyFamilies = families{
	{"app_purchases_one_time/update", "app_purchase_one_time/admin_graphql_api_id"},
	{"app_subscriptions/update", "app_subscription/admin_graphql_api_id"},
	{"collection_listings/", "collection_listing/collection_id"},
	{"companies/", "admin_graphql_api_id"},
	{"company_contact_roles/", "company_contact/admin_graphql_api_id company_location/admin_graphql_api_id company_contact_role/name"},
	{"company_contacts/", "admin_graphql_api_id"},
	{"company_locations/", "admin_graphql_api_id"},
	{"customer_payment_methods/", "admin_graphql_api_id"},
	{"customers_email_marketing_consent/", "customer_id"},
	{"discounts/create", "admin_graphql_api_id"},
	{"discounts/delete", "admin_graphql_api_id"},
	{"discounts/redeemcode_", "redeem_code/id"},
	{"discounts/update", "admin_graphql_api_id"},
	{"inventory_levels/", "inventory_item_id location_id"},
	{"locales/", "locale"},
	{"product_feeds/", "productFeed/id product/id"},
	{"product_listings/", "product_listing/product_id"},
	{"scheduled_product_listings/", "scheduled_product_listing/product_id"},
	{"subscription_billing_cycle", "subscription_contract_id cycle_index"},
}
