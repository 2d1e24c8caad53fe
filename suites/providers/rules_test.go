package providers_test

import (
	"context"
	"crypto/rand"
	"crypto/rsa"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/pgtest"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/webhook"
)

// ruleCase is a preset with the requests that the common rules need.
type ruleCase struct {
	name   string
	preset func(secrets ...string) webhook.Preset

	// secrets defaults to three that are text, hex and tokens at once.
	secrets [3]string

	// copy is payment as the provider sends it again. It defaults to payment.
	payment, copy, refund notice

	// unreadable can be signed, but has no usable id. Its body defaults to one that is no JSON.
	unreadable notice

	// answer is the body of a response with status 200.
	answer string

	// copyIsNew is set if the provider's copies cannot be recognised.
	copyIsNew bool
}

func ruleCases() []ruleCase {
	form := map[string]string{"Content-Type": "application/x-www-form-urlencoded"}
	return []ruleCase{
		{
			name: "Adyen", preset: webhook.Adyen, answer: "[accepted]",
			payment:    adyenNotice(`{"pspReference":"P1","eventCode":"AUTHORISATION","success":"true","eventDate":"2023-11-14T22:13:20Z"}`),
			copy:       adyenNotice(`{"pspReference":"P1","eventCode":"AUTHORISATION","success":"true","eventDate":"2023-11-14T22:15:20Z"}`),
			refund:     adyenNotice(`{"pspReference":"R1","originalReference":"P1","eventCode":"REFUND","success":"true"}`),
			unreadable: adyenNotice(`{"eventCode":"REFUND"}`),
		},
		{
			name: "AdyenPlatform", preset: webhook.AdyenPlatform, answer: "[accepted]",
			payment: notice{body: `{"type":"transfer.updated","timestamp":"2023-11-14T22:13:20Z","data":{"id":"T1","sequenceNumber":3}}`},
			copy:    notice{body: `{"type":"transfer.updated","timestamp":"2023-11-14T22:15:20Z","data":{"id":"T1","sequenceNumber":3}}`},
			refund:  notice{body: `{"type":"transfer.updated","data":{"id":"T1","sequenceNumber":4,"status":"refunded"}}`},
		},
		{
			name: "CheckoutCom", preset: webhook.CheckoutCom,
			payment: notice{body: `{"id":"evt_1","type":"payment_captured","data":{"id":"pay_1"}}`},
			refund:  notice{body: `{"id":"evt_2","type":"payment_refunded","data":{"id":"pay_1"}}`},
		},
		{
			name: "GitHub", preset: webhook.GitHub,
			payment: notice{`{"action":"purchased"}`, map[string]string{"X-GitHub-Event": "marketplace_purchase", "X-GitHub-Delivery": "1"}},
			refund:  notice{`{"action":"cancelled"}`, map[string]string{"X-GitHub-Event": "marketplace_purchase", "X-GitHub-Delivery": "2"}},
		},
		{
			name: "GoCardless", preset: webhook.GoCardless,
			payment: notice{body: `{"events":[` + goCardlessEvent(1) + `],"meta":{"webhook_id":"WB1"}}`},
			copy:    notice{body: `{"events":[` + goCardlessEvent(1) + `],"meta":{"webhook_id":"WB2"}}`},
			refund:  notice{body: `{"events":[{"id":"EV2","resource_type":"refunds","action":"paid","links":{"refund":"RF1","payment":"PM1"}}]}`},
		},
		{
			name: "HMAC",
			preset: func(secrets ...string) webhook.Preset {
				return webhook.HMAC(webhook.HMACConfig{Secrets: secrets, Header: "X-Signature", ID: "/id", Key: "/payment"})
			},
			payment: notice{body: `{"id":"1","payment":"p"}`},
			refund:  notice{body: `{"id":"2","payment":"p"}`},
		},
		{
			name: "Mollie", preset: webhook.Mollie,
			payment: notice{body: `{"id":"event_1","type":"payment.paid","entityId":"tr_1"}`},
			refund:  notice{body: `{"id":"event_2","type":"refund.refunded","entityId":"re_1"}`},
		},
		{
			name: "MollieClassic", preset: webhook.MollieClassic, copyIsNew: true,
			payment: notice{"id=tr_1", form}, refund: notice{"id=tr_1", form}, unreadable: notice{"id=../customers", form},
		},
		{
			name: "Paddle", preset: webhook.Paddle,
			payment: notice{body: `{"event_id":"evt_1","notification_id":"ntf_1","data":{"id":"txn_1"}}`},
			copy:    notice{body: `{"event_id":"evt_1","notification_id":"ntf_2","data":{"id":"txn_1"}}`},
			refund:  notice{body: `{"event_id":"evt_2","notification_id":"ntf_3","data":{"id":"adj_1"}}`},
		},
		{
			name: "PayPal",
			preset: func(webhookIDs ...string) webhook.Preset {
				return webhook.PayPal(webhook.PayPalConfig{TestKey: payPalKey()}, webhookIDs...)
			},
			payment: notice{body: `{"id":"WH-1","event_type":"PAYMENT.CAPTURE.COMPLETED","resource":{"id":"CAPTURE1"}}`},
			refund:  notice{body: `{"id":"WH-2","event_type":"PAYMENT.CAPTURE.REFUNDED","resource":{"id":"REFUND1"}}`},
		},
		{
			name: "Razorpay", preset: webhook.Razorpay,
			payment:    notice{`{"event":"payment.captured"}`, map[string]string{"X-Razorpay-Event-Id": "1"}},
			refund:     notice{`{"event":"refund.processed"}`, map[string]string{"X-Razorpay-Event-Id": "2"}},
			unreadable: notice{headers: map[string]string{"X-Razorpay-Event-Id": "3"}},
		},
		{
			name: "Shopify", preset: webhook.Shopify,
			payment:    notice{`{"id":1}`, map[string]string{"X-Shopify-Topic": "orders/paid", "X-Shopify-Webhook-Id": "1"}},
			refund:     notice{`{"id":7,"order_id":1}`, map[string]string{"X-Shopify-Topic": "refunds/create", "X-Shopify-Webhook-Id": "2"}},
			unreadable: notice{headers: map[string]string{"X-Shopify-Topic": "orders/paid", "X-Shopify-Webhook-Id": "3"}},
		},
		{
			name: "Square",
			preset: func(secrets ...string) webhook.Preset {
				return webhook.Square("https://shop.example/hooks/square", secrets...)
			},
			payment: notice{body: `{"event_id":"1","type":"payment.updated","data":{"id":"PAY1"}}`},
			refund:  notice{body: `{"event_id":"2","type":"refund.updated","data":{"id":"PAY1_REF1"}}`},
		},
		{
			name: "StandardWebhooks", preset: webhook.StandardWebhooks,
			secrets:    [3]string{standardSecret(strings.Repeat("a", 32)), standardSecret(strings.Repeat("b", 32)), standardSecret(strings.Repeat("c", 32))},
			payment:    notice{`{"type":"payment.paid"}`, map[string]string{"Webhook-Id": "msg_1"}},
			refund:     notice{`{"type":"payment.refunded"}`, map[string]string{"Webhook-Id": "msg_2"}},
			unreadable: notice{headers: map[string]string{"Webhook-Id": " "}},
		},
		{
			name: "Stripe", preset: webhook.Stripe, secrets: [3]string{"whsec_example_old", "whsec_example_new", "whsec_example_other"},
			payment: notice{body: `{"id":"evt_1","type":"charge.succeeded","pending_webhooks":2,"data":{"object":{"id":"ch_1"}}}`},
			copy:    notice{body: `{"id":"evt_1","type":"charge.succeeded","pending_webhooks":1,"data":{"object":{"id":"ch_1"}}}`},
			refund:  notice{body: `{"id":"evt_2","type":"charge.refunded","pending_webhooks":1,"data":{"object":{"id":"ch_1"}}}`},
		},
		{
			name: "StripeConnect", preset: webhook.StripeConnect, secrets: [3]string{"whsec_example_old", "whsec_example_new", "whsec_example_other"},
			payment: notice{body: `{"id":"evt_1","account":"acct_1","pending_webhooks":2,"data":{"object":{"id":"ch_1"}}}`},
			copy:    notice{body: `{"id":"evt_1","account":"acct_1","pending_webhooks":1,"data":{"object":{"id":"ch_1"}}}`},
			refund:  notice{body: `{"id":"evt_2","account":"acct_1","pending_webhooks":1,"data":{"object":{"id":"ch_1"}}}`},
		},
	}
}

func (c ruleCase) withDefaults() ruleCase {
	if c.secrets[0] == "" {
		c.secrets = [3]string{strings.Repeat("a1", 16), strings.Repeat("b2", 16), strings.Repeat("c3", 16)}
	}
	if c.copy.body == "" {
		c.copy = c.payment
	}
	if c.unreadable.body == "" {
		c.unreadable.body = "<no JSON>"
	}
	return c
}

func TestPresets_FollowTheSameRules(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	rules := []struct {
		name  string
		check func(ruleCase, *testing.T)
	}{
		{"Rotation", ruleCase.checkRotation},
		{"Forged", ruleCase.checkForged},
		{"Oversized", ruleCase.checkOversized},
		{"NoSecret", ruleCase.checkNoSecret},
		{"Database", ruleCase.checkDatabase},
	}
	for _, c := range ruleCases() {
		for _, rule := range rules {
			t.Run(c.name+"/"+rule.name, func(t *testing.T) {
				t.Parallel()

				rule.check(c.withDefaults(), t)
			})
		}
	}
}

func (c ruleCase) requireAccepted(t *testing.T, w *httptest.ResponseRecorder) {
	t.Helper()
	require.Equal(t, http.StatusOK, w.Code, w.Body.String())
	require.Equal(t, c.answer, w.Body.String())
}

// checkRotation accepts both secrets, and finds neither in a message or the log.
func (c ruleCase) checkRotation(t *testing.T) {
	b := setup(t, c.preset(c.secrets[1], c.secrets[0]), webhook.Config{Headers: []string{"X-Original-Uri"}})

	for i, n := range []notice{c.payment, c.refund} {
		r := n.signedBy(t, c.preset(c.secrets[i]))
		r.Header.Set("X-Original-Uri", r.URL.String())
		c.requireAccepted(t, b.serve(r))
	}

	require.Len(t, b.store.stored(), 2)
	for i, msg := range b.store.stored() {
		uri, _ := msg.Headers.First("x-original-uri")
		require.NotContains(t, fmt.Sprint(msg.ID, string(uri), string(msg.Payload), b.log), c.secrets[i])
	}
}

func (c ruleCase) checkForged(t *testing.T) {
	b := setup(t, c.preset(c.secrets[0], c.secrets[1]), webhook.Config{})

	for _, r := range []*http.Request{c.payment.signedBy(t, c.preset(c.secrets[2])), c.payment.unsigned()} {
		w := b.serve(r)

		require.Equal(t, http.StatusUnauthorized, w.Code)
		require.Empty(t, b.store.stored())
		for _, secret := range c.secrets {
			require.NotContains(t, w.Body.String()+b.log.String(), secret)
		}
	}
}

func (c ruleCase) checkOversized(t *testing.T) {
	preset := c.preset(c.secrets[0])
	size := c.payment.signedBy(t, preset).ContentLength
	b := setup(t, preset, webhook.Config{MaxBody: size - 1})

	for _, declared := range []int64{size, -1} {
		r := c.payment.signedBy(t, preset)
		r.ContentLength = declared
		b.requireRefused(t, http.StatusRequestEntityTooLarge, "body is too large", r)
	}
}

func (c ruleCase) checkNoSecret(t *testing.T) {
	for _, preset := range []webhook.Preset{c.preset(), c.preset(""), c.preset(c.secrets[0], "")} {
		_, err := webhook.NewHandler(&fakeStore{}, preset, webhook.Config{})

		require.Error(t, err)
		require.NotContains(t, err.Error(), c.secrets[0])
		require.Error(t, preset.Sign(c.payment.unsigned(), signedAt))
	}
}

// checkDatabase sends a payment while the database is unavailable. Then follow the retry, a copy,
// an unreadable body and the refund.
func (c ruleCase) checkDatabase(t *testing.T) {
	db := pgtest.New(t)
	var down atomic.Bool
	var effects atomic.Int64
	in, err := inbox.New(poolUnless(t, db, &down), "payments", func(context.Context, pgx.Tx, *handler.Message) error {
		effects.Add(1)
		return nil
	}, inbox.Config{Schema: db.Schema, Logger: slog.New(slog.DiscardHandler)})
	require.NoError(t, err)
	preset := c.preset(c.secrets[0])
	hook := newHook(t, in, preset, signedAt)

	down.Store(true)
	w := respond(hook, c.payment.signedBy(t, preset))
	require.Equal(t, http.StatusServiceUnavailable, w.Code)
	require.Equal(t, "not stored, try again later\n", w.Body.String())
	require.NotEmpty(t, w.Header().Get("Retry-After"))

	down.Store(false)
	for _, n := range []notice{c.payment, c.copy, c.unreadable, c.refund} {
		c.requireAccepted(t, respond(hook, n.signedBy(t, preset)))
	}

	want := webhook.Stats{Failed: 1, Stored: 2, Duplicate: 1, Dead: 1}
	if c.copyIsNew {
		want.Stored, want.Duplicate = 3, 0
	}
	require.Equal(t, want, hook.Stats())
	stop := startWork(t, in)
	testkit.Await(t, "the stored messages are handled", func() bool { return in.Stats().Processed == want.Stored })
	stop()
	require.Equal(t, want.Stored, effects.Load())
}

// poolUnless returns a pool that cannot connect while down is set.
func poolUnless(t *testing.T, db *pgtest.DB, down *atomic.Bool) *pgxpool.Pool {
	t.Helper()
	config, err := pgxpool.ParseConfig(db.URL)
	require.NoError(t, err)
	config.MaxConns = 8
	dial := config.ConnConfig.DialFunc
	config.ConnConfig.DialFunc = func(ctx context.Context, network, address string) (net.Conn, error) {
		if down.Load() {
			return nil, &net.OpError{Op: "dial", Net: network, Err: errors.New("connection refused")}
		}
		return dial(ctx, network, address)
	}
	pool, err := pgxpool.NewWithConfig(t.Context(), config)
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	return pool
}

// startWork runs in.Work until stop is called, or the test ends.
func startWork(t *testing.T, in *inbox.Inbox) (stop func()) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() {
		done <- in.Work(ctx)
		close(done)
	}()
	stop = func() {
		cancel()
		require.NoError(t, <-done)
	}
	t.Cleanup(stop)
	return stop
}

func adyenNotice(items ...string) notice {
	return notice{body: `{"live":"true","notificationItems":[{"NotificationRequestItem":` +
		strings.Join(items, `},{"NotificationRequestItem":`) + `}]}`}
}

// payPalKey is short, because a long key takes seconds to generate under the race detector.
var payPalKey = sync.OnceValue(func() *rsa.PrivateKey {
	key, err := rsa.GenerateKey(rand.Reader, 1024) //nolint:gosec // only for tests
	if err != nil {
		panic(err)
	}
	return key
})
