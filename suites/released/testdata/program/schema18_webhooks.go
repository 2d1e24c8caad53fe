package main

import (
	"context"
	"crypto/rand"
	"crypto/rsa"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/transports/webhook"
)

// secret has a form that all presets but those of Stripe and Standard Webhooks accept.
const secret = "6D6164652D75702D666F722D73656D656C"

// notice is a webhook with the id, type and key that the release gives it. Each body has the amount 1000.
type notice struct {
	preset        webhook.Preset
	id, kind, key string
	body          string
	headers       map[string]string
}

// notices returns a webhook for each provider. MollieClassic has none, because its ids are random.
func notices() []notice {
	return []notice{
		{
			preset: webhook.Adyen(secret), id: "adyen:Shop:PSP1:AUTHORISATION:true", kind: "AUTHORISATION", key: "PSP1",
			body: adyenBody(`"eventCode":"AUTHORISATION","pspReference":"PSP1"`),
		},
		{
			preset: webhook.AdyenPlatform(secret), id: "adyen-platform:balancePlatform.transfer.created:TR1:1", kind: "balancePlatform.transfer.created", key: "TR1",
			body: `{"type":"balancePlatform.transfer.created","timestamp":"2023-11-14T22:13:20Z","environment":"live","data":{"id":"TR1","sequenceNumber":1,"amount":1000}}`,
		},
		{
			preset: webhook.CheckoutCom(secret), id: "checkout:evt_1", kind: "payment_captured", key: "pay_1",
			body: `{"id":"evt_1","type":"payment_captured","created_on":"2023-11-14T22:13:20Z","data":{"id":"pay_1","amount":1000}}`,
		},
		{
			preset: webhook.GitHub(secret), id: "github:delivery_1", kind: "sponsorship", key: "ann/shop",
			body:    `{"repository":{"full_name":"ann/shop"},"amount":1000}`,
			headers: map[string]string{"X-GitHub-Delivery": "delivery_1", "X-GitHub-Event": "sponsorship"},
		},
		{
			preset: webhook.GoCardless(secret), id: "gocardless:EV1", kind: "payments.confirmed", key: "PM1",
			body: `{"events":[{"id":"EV1","created_at":"2023-11-14T22:13:20Z","resource_type":"payments","action":"confirmed","links":{"payment":"PM1"},"amount":1000}]}`,
		},
		{
			preset: webhook.Mollie(secret), id: "mollie:event_1", kind: "payment.paid", key: "tr_1",
			body: `{"resource":"event","id":"event_1","type":"payment.paid","entityId":"tr_1","createdAt":"2023-11-14T22:13:20Z","amount":1000}`,
		},
		{
			preset: webhook.Paddle(secret), id: "paddle:evt_1", kind: "transaction.paid", key: "txn_1",
			body: `{"event_id":"evt_1","event_type":"transaction.paid","occurred_at":"2023-11-14T22:13:20Z","notification_id":"ntf_1","data":{"id":"txn_1","amount":1000}}`,
		},
		{
			preset: webhook.PayPal(webhook.PayPalConfig{TestKey: get(rsa.GenerateKey(rand.Reader, 2048))}, "HOOK1"),
			id:     "paypal:WH-1", kind: "PAYMENT.CAPTURE.COMPLETED", key: "CAPTURE1",
			body: `{"id":"WH-1","event_type":"PAYMENT.CAPTURE.COMPLETED","create_time":"2023-11-14T22:13:20Z","resource":{"id":"CAPTURE1","amount":1000}}`,
		},
		{
			preset: webhook.Razorpay(secret), id: "razorpay:Event1", kind: "payment.captured", key: "pay_2",
			body:    `{"event":"payment.captured","contains":["payment"],"payload":{"payment":{"entity":{"id":"pay_2","amount":1000}}},"created_at":1700000000}`,
			headers: map[string]string{"X-Razorpay-Event-Id": "Event1"},
		},
		{
			preset: webhook.Shopify(secret), id: "shopify:hook_1", kind: "orders/paid", key: "shop.example/orders/42",
			body:    `{"id":42,"amount":1000}`,
			headers: map[string]string{"X-Shopify-Webhook-Id": "hook_1", "X-Shopify-Topic": "orders/paid", "X-Shopify-Shop-Domain": "shop.example"},
		},
		{
			preset: webhook.Square("https://shop.example/hook", secret), id: "square:event_1", kind: "payment.updated", key: "PAY1",
			body: `{"event_id":"event_1","type":"payment.updated","created_at":"2023-11-14T22:13:20Z","data":{"id":"PAY1","amount":1000}}`,
		},
		{
			preset: webhook.StandardWebhooks("whsec_" + secret[:32]), id: "standard:msg_1", kind: "invoice.paid", key: "inv_1",
			body:    `{"type":"invoice.paid","timestamp":"2023-11-14T22:13:20Z","data":{"id":"inv_1","amount":1000}}`,
			headers: map[string]string{"Webhook-Id": "msg_1"},
		},
		{
			preset: webhook.Stripe("whsec_" + secret), id: "stripe:evt_1", kind: "invoice.paid", key: "in_1",
			body: `{"id":"evt_1","type":"invoice.paid","api_version":"2025-03-31","created":1700000000,"pending_webhooks":2,"data":{"object":{"id":"in_1","amount":1000}}}`,
		},
		{
			preset: webhook.StripeConnect("whsec_" + secret), id: "stripe:evt_2", kind: "invoice.paid", key: "acct_1:in_2",
			body: `{"id":"evt_2","type":"invoice.paid","account":"acct_1","created":1700000000,"data":{"object":{"id":"in_2","amount":1000}}}`,
		},
	}
}

// refund returns the webhook that waits in the paused consumer.
func refund() notice {
	return notice{
		preset: webhook.Adyen(secret), id: "adyen:Shop:PSP2:REFUND:true", kind: "REFUND", key: "PSP1",
		body: adyenBody(`"eventCode":"REFUND","pspReference":"PSP2","originalReference":"PSP1"`),
	}
}

func adyenBody(fields string) string {
	return `{"live":"true","notificationItems":[{"NotificationRequestItem":{` + fields +
		`,"success":"true","merchantAccountCode":"Shop","merchantReference":"order_1","amount":{"currency":"EUR","value":1000},"eventDate":"2023-11-14T22:13:20Z"}}]}`
}

// send signs the webhook and passes it to an endpoint.
func (n notice) send(ctx context.Context, in *inbox.Inbox, cfg webhook.Config) {
	r := httptest.NewRequestWithContext(ctx, http.MethodPost, "/hook", strings.NewReader(n.body))
	r.Header.Set("Content-Type", "application/json")
	for name, value := range n.headers {
		r.Header.Set(name, value)
	}
	must(n.preset.Sign(r, time.Now()))
	cfg.Timeout = time.Minute
	answer := httptest.NewRecorder()
	get(webhook.NewHandler(in, n.preset, cfg)).ServeHTTP(answer, r)
	check(answer.Code == http.StatusOK, "webhook %s gets the answer %d: %s", n.id, answer.Code, answer.Body)
}

// resend checks the outcome of a copy.
func (n notice) resend(ctx context.Context, in *inbox.Inbox, want handler.Outcome) {
	accepted := make(chan *handler.Message, 1)
	n.send(ctx, in, webhook.Config{Accept: func(ctx context.Context, msg *handler.Message) (handler.Outcome, error) {
		expect(ctx, in, msg, want)
		accepted <- msg
		return want, nil
	}})
	check(len(accepted) == 1, "webhook %s did not reach the inbox", n.id)
}

// verifyWebhooks checks that the presets still compute the stored ids and fingerprints.
func verifyWebhooks(ctx context.Context, in *inbox.Inbox, sent []notice) {
	for _, n := range sent {
		n.resend(ctx, in, handler.Duplicate)
		n.body = strings.Replace(n.body, ":1000", ":2000", 1)
		n.resend(ctx, in, handler.Mismatch)
	}
}

// postWebhook books the type and the key of a webhook in place of its payload.
func postWebhook(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
	return post(true)(ctx, tx, message(msg.ID, string(msg.Key), booking(msg.Type, string(msg.Key))))
}

func booking(kind, key string) string {
	return fmt.Sprintf(`{"type":%q,"key":%q}`, kind, key)
}
