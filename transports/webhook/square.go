package webhook

import (
	"errors"
	"strings"
)

// Square is the preset of Square. A secret is the signature key of a subscription.
// notificationURL is that subscription's URL exactly as Square has it. It is signed,
// and cannot be taken from the request, which proxies rewrite.
//
// Signed: notificationURL, and every byte of the body. No time is signed.
//
// The message: id, type, key and time are event_id, type, data.id and created_at.
// data.id does not identify a notification: all events of one payment share it.
// A refund has its own key, so it is not ordered with its payment.
//
// Compared between deliveries: all of the body.
//
// Square waits 10 seconds for a response, which suits the default of [Config.Timeout].
// It retries for at most 3 days. It states no limit for manual resends, so the
// preset asks for a retention of 92 days.
//
// Sources: square/square-go-sdk, and developer.squareup.com/docs/webhooks.
func Square(notificationURL string, secrets ...string) Preset {
	p := HMAC(HMACConfig{
		Name: "square", Secrets: secrets, Header: "X-Square-Hmacsha256-Signature", Encoding: Base64,
		Template: "{url}{body}", URL: notificationURL,
		ID: "/event_id", Type: "/type", Key: "/data/id", OccurredAt: "/created_at",
		ContentTypes: []string{"application/json"},
	})
	p.traits.retention = longRetention
	// The error does not quote the argument. If a caller has forgotten the URL, that argument is a secret.
	if !strings.HasPrefix(notificationURL, "https://") && !strings.HasPrefix(notificationURL, "http://") {
		p.err = errors.New("the first argument must be the subscription's notification URL")
	}
	return p
}
