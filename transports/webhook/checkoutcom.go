package webhook

import "net/http"

// CheckoutCom is the preset of Checkout.com. A secret is the signature key of a
// workflow's webhook action.
//
// Signed: every byte of the body. No time is signed.
//
// The message: id, type, key and time are id, type, data.id and created_on.
// data.id is no id of a notification: a payment shares it with its captures and refunds.
// Without data.id, the key is the session_id of an authentication, or else data.sub_entity_id.
//
// Use no version guard. Each event describes one change, so a guard would skip a
// partial refund that a later one has overtaken.
//
// Stable: all of the body.
//
// Checkout.com retries for 30 hours and allows manual resends for 90 days, so the
// preset asks for a retention of 92 days. Its time limit for an answer is unknown.
//
// Open point: the events of card issuing and of identity checks were not examined, and may have no key.
//
// Source: checkout.com/docs/workflows/set-up-your-webhook-receiver.
func CheckoutCom(secrets ...string) Preset {
	p := HMAC(HMACConfig{
		Name: "checkout", Secrets: secrets, Header: "Cko-Signature",
		ID: "/id", Type: "/type", Key: "/data/id", OccurredAt: "/created_on",
		ContentTypes: []string{"application/json"},
	})
	p.scheme = checkoutCom{p.scheme}
	p.traits.retention = longRetention
	return p
}

type checkoutCom struct{ scheme }

func (c checkoutCom) read(h http.Header, body []byte) event {
	found := c.scheme.read(h, body)
	if found.key == "" {
		found.key = checkoutComFamilies.key(found.kind, body)
	}
	return found
}

// checkoutComFamilies are the events without data.id. The types of a sub-entity have no common beginning.
var checkoutComFamilies = families{
	{"authentication_", "data/session_id"},
	{"", "data/sub_entity_id"},
}
