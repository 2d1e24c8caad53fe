package webhook_test

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/transports/webhook"
)

// received returns the message that preset makes of a signed request.
func received(t *testing.T, preset webhook.Preset, headers map[string]string, payload string) *handler.Message {
	t.Helper()
	b := setup(t, preset, webhook.Config{})
	require.Equal(t, http.StatusOK, b.serve(provider{headers: headers}.request(t, preset, payload, signedAt)).Code)
	return b.store.stored()[0]
}

// A provider posts one CloudEvent in binary mode and in structured mode.
// Both have the same id, type and payload, and a preset that identifies the envelope keeps it.
func TestHandler_CloudEvents(t *testing.T) {
	t.Parallel()

	const envelope = `{"specversion":"1.0","id":"7","source":"/shop","type":"paid","data":[1]}`
	structured := map[string]string{"Content-Type": "application/cloudevents+json; charset=utf-8", "webhook-id": "msg_1"}
	binary := map[string]string{"ce-specversion": "1.0", "ce-id": "7", "ce-source": "%2Fshop", "ce-type": "paid"}
	identity := func(m *handler.Message) []string { return []string{m.ID, m.Type, string(m.Payload)} }
	preset := func(cfg webhook.HMACConfig) webhook.Preset {
		cfg.Secrets, cfg.Header = []string{"secret"}, "X-Signature"
		return webhook.HMAC(cfg)
	}
	for id, p := range map[string]webhook.Preset{
		"hmac:/shop 7": preset(webhook.HMACConfig{CloudEvents: true}),
		"hmac:7":       preset(webhook.HMACConfig{IDHeader: "ce-id", TypeHeader: "ce-type"}),
	} {
		require.Equal(t, []string{id, "paid", "[1]"}, identity(received(t, p, binary, "[1]")))
		msg := received(t, p, structured, envelope)
		require.Equal(t, []string{id, "paid", "[1]"}, identity(msg))
		require.Equal(t, []string{"", "", envelope}, identity(msg.Envelope))
	}
	for id, p := range map[string]webhook.Preset{
		"hmac:7":         preset(webhook.HMACConfig{ID: "/id", Type: "/type"}),
		"standard:msg_1": webhook.StandardWebhooks(senderSecret),
	} {
		require.Equal(t, []string{id, "paid", envelope}, identity(received(t, p, structured, envelope)))
	}
}

// Paddle sends the time and the signatures in one header.
// The request is accepted only with one recent, signed time.
func TestPaddle(t *testing.T) {
	t.Parallel()

	const payload = `{"event_id":"evt_1","event_type":"transaction.paid","notification_id":"ntf_1","data":{"id":"txn_1"}}`
	preset := webhook.Paddle("pdl_example")
	h1 := func(ts string) string {
		mac := hmac.New(sha256.New, []byte("pdl_example"))
		mac.Write([]byte(ts + ":" + payload))
		return "h1=" + hex.EncodeToString(mac.Sum(nil))
	}
	right := h1("1700000000")
	for line, want := range map[string]int{
		"ts=1700000000;" + right:               200,
		"h1=00;" + right + ";ts=1700000000":    200,
		"ts=1700000001;" + right:               401,
		"ts=1700000000;ts=1700000001;" + right: 401,
		"ts=1600000000;" + h1("1600000000"):    401,
		h1(""):                                 401,
	} {
		r := provider{headers: map[string]string{"Paddle-Signature": line}}.unsigned(payload)
		require.Equal(t, want, setup(t, preset, webhook.Config{}).serve(r).Code, line)
	}
	msg := received(t, preset, nil, payload)
	require.Equal(t, []string{"paddle:evt_1", "transaction.paid", "txn_1"}, []string{msg.ID, msg.Type, string(msg.Key)})
	require.Equal(t, msg.Stable, received(t, preset, nil, strings.Replace(payload, "ntf_1", "ntf_2", 1)).Stable)
	require.NotEqual(t, msg.Stable, received(t, preset, nil, strings.Replace(payload, "txn_1", "txn_2", 1)).Stable)
}

// A Standard Webhooks secret has no prefix, or has 75 bytes.
// It verifies the same signatures as its form with the prefix.
func TestStandardWebhooks_SecretForms(t *testing.T) {
	t.Parallel()

	for _, size := range []int{24, 32, 75, 256} {
		secret := standardSecret(strings.Repeat("x", size))
		b := setup(t, webhook.StandardWebhooks(strings.TrimPrefix(secret, "whsec_")), webhook.Config{})
		r := provider{headers: map[string]string{"webhook-id": "msg_1"}}.request(t, webhook.StandardWebhooks(secret), body, signedAt)
		require.Equal(t, http.StatusOK, b.serve(r).Code)
	}
}

// Stripe sends an event in the shape of an API version.
// The message names that version, and its compared bytes are those of earlier releases.
func TestStripe_APIVersion(t *testing.T) {
	t.Parallel()

	msg := received(t, webhook.Stripe("whsec_example_secret"), nil, `{"id":"evt_1","api_version":"2024-06-20","pending_webhooks":2}`)
	require.Equal(t, "2024-06-20", msg.Variant)
	require.Equal(t, `{"id":"evt_1","api_version":"2024-06-20","pending_webhooks":}`, string(msg.Stable))
}

func TestHandler_CloudEventsKeepSignedAttributes(t *testing.T) {
	t.Parallel()

	preset := webhook.HMAC(webhook.HMACConfig{Secrets: []string{"secret"}, Header: "X-Signature", CloudEvents: true})
	unsigned := map[string]string{"Content-Type": "application/cloudevents+json", "ce-subject": "other", "ce-role": "admin", "ce_role": "admin"}

	msg := received(t, preset, unsigned, `{"specversion":"1.0","id":"7","source":"/shop","type":"paid","subject":"Zoë 5%","tenant":42,"data":[1]}`)

	require.Equal(t, handler.Headers{
		{Name: "ce_source", Value: []byte("/shop")},
		{Name: "ce_subject", Value: []byte("Zoë 5%")},
		{Name: "ce_tenant", Value: []byte("42")},
	}, msg.Headers)
	require.Equal(t, []string{"hmac:/shop 7", "paid", "[1]"}, []string{msg.ID, msg.Type, string(msg.Payload)})
}
