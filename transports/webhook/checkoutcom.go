package webhook

import "net/http"

// CheckoutCom is the preset of Checkout.com. A secret is the signature key of a
// workflow's webhook action.
//
// Signed: every byte of the body. No time is signed.
//
// The message: id, type, key and time are id, type, data.id and created_on.
// data.id does not identify a notification: a payment shares it with its captures and refunds.
// Without data.id, the key is the id of the authentication, issued or digital card, issuing
// dispute, identity check, payment instrument or sub-entity.
//
// Each authorization and presentment of an issued card has its own data.id. To order those
// of one transaction, return data.transaction_id from [Config.Key].
//
// Use no version guard. Each event describes one change, so a guard would skip a
// partial refund that a later one has overtaken.
//
// Compared between deliveries: all of the body.
//
// Checkout.com retries for 30 hours and allows manual resends for 90 days, so the
// preset asks for a retention of 92 days. Its time limit for a response is unknown.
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

// checkoutCom extends the HMAC scheme: it also finds a key for the events without data.id.
type checkoutCom struct{ scheme }

func (c checkoutCom) read(h http.Header, body []byte) event {
	found := c.scheme.read(h, body)
	if found.key == "" {
		found.key = checkoutComFamilies.key(found.kind, body)
	}
	return found
}

// checkoutComFamilies locates the key of the events without data.id: see [eventFamily]. The last row matches
// every type, because the types of a sub-entity have no common prefix.
var checkoutComFamilies = families{
	{"authentication_", "data/session_id"},
	{"card_", "data/card_id"},
	{"digital_card_", "data/digital_card_id"},
	{"issuing_", "event_data/dispute_id"},
	{"aml_verification_", "data/aml_verification_id"},
	{"face_authentication_", "data/face_authentication_id"},
	{"id_document_verification_", "data/id_document_verification_id"},
	{"identity_verification_", "data/identity_verification_id"},
	{"payment_instrument_", "data/payment_instrument/id"},
	{"", "data/sub_entity_id"},
}
