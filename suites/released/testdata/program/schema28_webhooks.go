package main

import (
	"crypto/rand"
	"crypto/rsa"

	"github.com/semel-go/semel/transports/webhook"
)

// familyNotices returns webhooks that lack their provider's usual id of an entity. Their type decides their key.
func familyNotices() []notice {
	return []notice{
		{
			preset: webhook.AdyenPlatform(secret), id: "adyen-platform:balancePlatform.balanceAccount.balance.updated:E2", kind: "balancePlatform.balanceAccount.balance.updated", key: "BA1/EUR",
			body: `{"type":"balancePlatform.balanceAccount.balance.updated","eventId":"E2","data":{"balanceAccountId":"BA1","currency":"EUR","amount":1000}}`,
		},
		{
			preset: webhook.CheckoutCom(secret), id: "checkout:evt_2", kind: "authentication_approved", key: "sid_1",
			body: `{"id":"evt_2","type":"authentication_approved","data":{"session_id":"sid_1","amount":1000}}`,
		},
		{
			preset: webhook.GitHub(secret), id: "github:delivery_2", kind: "installation", key: "installation:42",
			body:    `{"installation":{"id":42},"amount":1000}`,
			headers: map[string]string{"X-GitHub-Delivery": "delivery_2", "X-GitHub-Event": "installation"},
		},
		{
			preset: webhook.PayPal(webhook.PayPalConfig{TestKey: get(rsa.GenerateKey(rand.Reader, 2048))}, "HOOK1"),
			id:     "paypal:WH-2", kind: "CUSTOMER.DISPUTE.CREATED", key: "DISPUTE1",
			body: `{"id":"WH-2","event_type":"CUSTOMER.DISPUTE.CREATED","create_time":"2023-11-14T22:13:20Z","resource":{"dispute_id":"DISPUTE1","amount":1000}}`,
		},
		{
			preset: webhook.Razorpay(secret), id: "razorpay:Event2", kind: "payout.downtime.started", key: "poutdown_1",
			body:    `{"event":"payout.downtime.started","payload":{"payout.downtime":{"entity":{"id":"poutdown_1","amount":1000}}},"created_at":1700000000}`,
			headers: map[string]string{"X-Razorpay-Event-Id": "Event2"},
		},
		{
			preset: webhook.Shopify(secret), id: "shopify:hook_2", kind: "inventory_levels/update", key: "shop.example/inventory_levels/7/8",
			body:    `{"inventory_item_id":7,"location_id":8,"amount":1000}`,
			headers: map[string]string{"X-Shopify-Webhook-Id": "hook_2", "X-Shopify-Topic": "inventory_levels/update", "X-Shopify-Shop-Domain": "shop.example"},
		},
		{
			preset: webhook.Stripe("whsec_" + secret), id: "stripe:evt_3", kind: "cash_balance.funds_available", key: "cash_balance:cus_1",
			body: `{"id":"evt_3","type":"cash_balance.funds_available","created":1700000000,"data":{"object":{"customer":"cus_1","amount":1000}}}`,
		},
		{
			preset: webhook.StripeConnect("whsec_" + secret), id: "stripe:evt_4", kind: "balance.available", key: "acct_1:balance:live",
			body: `{"id":"evt_4","type":"balance.available","account":"acct_1","livemode":true,"created":1700000000,"data":{"object":{"amount":1000}}}`,
		},
	}
}
