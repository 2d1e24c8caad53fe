package webhook

import (
	"context"
	"crypto"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/x509"
	"errors"
	"fmt"
	"hash/crc32"
	"net/http"
	"slices"
	"time"
)

// The headers of PayPal's signature, and the only algorithm that the preset accepts.
const (
	payPalID          = "Paypal-Transmission-Id"
	payPalTime        = "Paypal-Transmission-Time"
	payPalSignature   = "Paypal-Transmission-Sig"
	payPalCertificate = "Paypal-Cert-Url"
	payPalAlgorithm   = "Paypal-Auth-Algo"

	sha256WithRSA = "SHA256withRSA"
)

// PayPalConfig holds the optional settings of [PayPal]. The zero value is suitable for a live
// account.
type PayPalConfig struct {
	// Sandbox makes the preset accept PayPal's sandbox certificates in addition to its live
	// certificates.
	Sandbox bool

	// Client is the HTTP client that fetches PayPal's certificates. Set it to use a proxy, for
	// example. The preset never follows a redirect, even if this client allows it. Defaults to
	// [http.DefaultClient].
	Client *http.Client

	// Roots, if set, are the root certificate authorities used to verify PayPal's certificate. The
	// certificate file from PayPal might not include the intermediate certificate, so add that to
	// the pool too.
	//
	// By default, the system's roots are used, but chain verification is skipped if Client
	// downloaded the certificate from PayPal over verified TLS.
	Roots *x509.CertPool

	// TestKey, if set, is a private key that replaces PayPal's signing key in tests. [Preset.Sign]
	// needs it. The preset then accepts only signatures that were made with this key, and fetches
	// no certificates.
	TestKey *rsa.PrivateKey
}

// PayPal is the preset of PayPal's REST webhooks. A webhook id is the id that PayPal
// gives your webhook. Pass several while you replace a webhook.
//
// Signed: the transmission's id and time, the webhook id, and a CRC-32 of the body.
// A CRC-32 is not a cryptographic hash: an attacker who captures a request can change its
// body. So fetch the resource from PayPal before a decision about money. The age of a
// request is not checked, because a retry may keep the time of the first attempt.
//
// The message: id, type, key and time are id, event_type, resource.id and create_time.
// resource.id does not identify a notification: all events of one capture share it.
// A refund has its own key, so it is not ordered with its capture.
//
// Without resource.id, the key is the id of the dispute, invoice, payout batch, payout item,
// merchant or managed account. A reversed approval has the key of its order.
//
// Compared between deliveries: all of the body.
//
// Each request names its certificate's URL. The preset fetches only from
// https://api.paypal.com/v1/notifications/certs/ and the same directory of api-m.paypal.com.
// It checks the validity, the name and the origin (see [PayPalConfig.Roots]), but not revocation.
// It then keeps the certificate in memory, so create the preset once. If a fetch fails,
// the request gets status 503.
//
// The preset starts at most four fetches a second, and a request with a known certificate
// never waits for one. A flood of forged requests can still delay the first fetch of a new
// certificate. To prevent that, mount the handler at a path that cannot be guessed.
//
// PayPal retries for 3 days. It states no limit for manual resends, so the
// preset asks for a retention of 92 days. Its time limit for a response is unknown.
//
// A URL that is not PayPal's, or a certificate that fails a check, gets status 401 "certificate is
// not trusted", and the log names the check. The preset keeps up to 8 certificates.
// [PayPalConfig.Sandbox] adds the hosts api.sandbox.paypal.com and api-m.sandbox.paypal.com.
//
// Open point: the hosts and the certificates' names come from third parties. A request with another
// host or name gets status 401.
//
// Sources: paypal/PayPal-Python-SDK, and developer.paypal.com/api/rest/webhooks/rest.
func PayPal(cfg PayPalConfig, webhookIDs ...string) Preset {
	s := &payPal{webhookIDs: slices.Clone(webhookIDs), testKey: cfg.TestKey, certificates: newCertificates(cfg)}
	p := Custom(Provider{
		Name: "paypal", Signature: payPalSignature, Headers: []string{payPalID, payPalTime},
		Verify: s.verify, Events: payPalEvents, Sign: s.sign,
	})
	p.traits.retention = longRetention
	// Webhook ids get the general checks of secrets, such as that at least one is given, and no further check.
	if err := checkSecrets(webhookIDs, func(string) error { return nil }); err != nil {
		p.err = fmt.Errorf("webhook ids: %w", err)
	}
	return p
}

// payPal verifies and makes the signatures of one [PayPal] preset.
type payPal struct {
	webhookIDs   []string
	testKey      *rsa.PrivateKey
	certificates *certificates
}

func (s *payPal) verify(ctx context.Context, r *Request) (time.Time, error) {
	lines, err := singleHeaderEach(r.Header, payPalID, payPalTime, payPalSignature, payPalCertificate, payPalAlgorithm)
	if err != nil {
		return time.Time{}, err
	}
	id, sent, signature, url, algorithm := lines[0], lines[1], Base64.bytes(lines[2]), lines[3], lines[4]
	signed, err := time.Parse(time.RFC3339, sent)
	switch {
	case err != nil:
		return time.Time{}, &checkError{errMalformed, payPalTime + " is not in RFC 3339"}
	case algorithm != sha256WithRSA:
		return time.Time{}, &checkError{errMalformed, payPalAlgorithm + " is not " + sha256WithRSA}
	case len(signature) == 0:
		return time.Time{}, errMalformed
	}
	checksum := crc32.ChecksumIEEE(r.Body)
	signedBy := func(public *rsa.PublicKey) bool {
		return slices.ContainsFunc(s.webhookIDs, func(webhookID string) bool {
			return rsa.VerifyPKCS1v15(public, crypto.SHA256, payPalDigest(id, sent, webhookID, checksum), signature) == nil
		})
	}
	if s.testKey == nil {
		return signed, s.certificates.verify(ctx, url, signedBy)
	}
	if !signedBy(&s.testKey.PublicKey) {
		return time.Time{}, errWrong
	}
	return signed, nil
}

func (s *payPal) sign(r *Request, at time.Time) error {
	if s.testKey == nil {
		return errors.New("only PayPal has the private key: set PayPalConfig.TestKey")
	}
	id, sent := rand.Text(), at.UTC().Format(time.RFC3339)
	sum := payPalDigest(id, sent, s.webhookIDs[0], crc32.ChecksumIEEE(r.Body))
	signature, err := rsa.SignPKCS1v15(nil, s.testKey, crypto.SHA256, sum)
	if err != nil {
		return err
	}
	r.Header.Set(payPalID, id)
	r.Header.Set(payPalTime, sent)
	r.Header.Set(payPalSignature, Base64.text(signature))
	r.Header.Set(payPalAlgorithm, sha256WithRSA)
	// A preset without the test key refuses this URL, so a test never makes it call PayPal.
	r.Header.Set(payPalCertificate, "urn:semel:test-key")
	return nil
}

// payPalDigest returns the hash that PayPal signs. id and sent are the transmission's id and time, and
// checksum is the CRC-32 of the body.
func payPalDigest(id, sent, webhookID string, checksum uint32) []byte {
	sum := sha256.Sum256(fmt.Appendf(nil, "%s|%s|%s|%d", id, sent, webhookID, checksum))
	return sum[:]
}

func payPalEvents(r *Request) []Event {
	var body struct {
		ID         text `json:"id"`
		EventType  text `json:"event_type"`
		CreateTime text `json:"create_time"`
		Resource   struct {
			ID text `json:"id"`
		} `json:"resource"`
	}
	if !decode(r.Body, &body) {
		return []Event{{}} // an event without an ID becomes a dead letter, which keeps the body
	}
	e := Event{
		ID:         string(body.ID),
		Type:       string(body.EventType),
		Key:        string(body.Resource.ID),
		OccurredAt: eventTime(string(body.CreateTime)),
	}
	if e.Key == "" {
		e.Key = payPalFamilies.key(e.Type, r.Body)
	}
	return []Event{e}
}

// payPalFamilies locates the key of the events without resource.id. See [eventFamily].
var payPalFamilies = families{
	{"CUSTOMER.DISPUTE.", "resource/dispute_id"},
	{"RISK.DISPUTE.", "resource/dispute_id"},
	{"INVOICING.INVOICE.", "resource/invoice/id"},
	{"PAYMENT.PAYOUTSBATCH.", "resource/batch_header/payout_batch_id"},
	{"PAYMENT.PAYOUTS-ITEM.", "resource/payout_item_id"},
	{"PAYMENT.REFERENCED-PAYOUT-ITEM.", "resource/item_id"},
	{"CHECKOUT.PAYMENT-APPROVAL.", "resource/order_id"},
	{"MERCHANT.", "resource/merchant_id"},
	{"CUSTOMER.MERCHANT-INTEGRATION.", "resource/merchant_id"},
	{"CUSTOMER.MANAGED-ACCOUNT.", "resource/account_id"},
	{"CUSTOMER.MANAGED-ACCOUNT.", "resource/payer_id"},
}
