package webhook_test

import (
	"context"
	"crypto/hmac"
	"crypto/sha1" //nolint:gosec // Braintree signs with nothing else
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"encoding/xml"
	"errors"
	"fmt"
	"net/http/httptest"
	"net/url"
	"strings"
	"time"

	"github.com/semel-go/semel/transports/webhook"
)

// braintree describes Braintree's webhooks: a form with a signed XML document in base64.
func braintree(publicKey, privateKey string) webhook.Preset {
	key := sha1.Sum([]byte(privateKey)) //nolint:gosec // Braintree derives its key this way
	signatureOf := func(payload string) string {
		mac := hmac.New(sha1.New, key[:])
		mac.Write([]byte(payload))
		return publicKey + "|" + hex.EncodeToString(mac.Sum(nil))
	}
	return webhook.Custom(webhook.Provider{
		Name:         "braintree",
		ContentTypes: []string{"application/x-www-form-urlencoded"},
		Verify: func(_ context.Context, r *webhook.Request) (time.Time, error) {
			form, err := url.ParseQuery(string(r.Body))
			if err != nil || privateKey == "" { // with an empty key, an attacker could sign
				return time.Time{}, errors.New("invalid form or no private key")
			}
			// The payload's last newline is signed, but may have been trimmed on the way.
			payload := form.Get("bt_payload")
			for _, want := range []string{signatureOf(payload), signatureOf(payload + "\n")} {
				for got := range strings.SplitSeq(form.Get("bt_signature"), "&") {
					if hmac.Equal([]byte(got), []byte(want)) {
						return time.Time{}, nil
					}
				}
			}
			return time.Time{}, errors.New("wrong signature")
		},
		Events: braintreeEvents,
		Sign: func(r *webhook.Request, _ time.Time) error {
			payload := base64.StdEncoding.EncodeToString(r.Body)
			r.Body = []byte(url.Values{"bt_payload": {payload}, "bt_signature": {signatureOf(payload)}}.Encode())
			return nil
		},
	})
}

func braintreeEvents(r *webhook.Request) []webhook.Event {
	var notification struct {
		Kind      string    `xml:"kind"`
		Timestamp time.Time `xml:"timestamp"`
		Subject   struct {
			Object struct {
				ID string `xml:"id"`
			} `xml:",any"`
		} `xml:"subject"`
	}
	form, _ := url.ParseQuery(string(r.Body)) // Verify has checked the form
	document, err := base64.StdEncoding.DecodeString(form.Get("bt_payload"))
	if err != nil || xml.Unmarshal(document, &notification) != nil {
		return []webhook.Event{{}} // an event without an id becomes a dead letter
	}
	// A notification has no id, and a subscription has the same kind and id every month.
	// Only the whole document identifies it.
	sum := sha256.Sum256(document)
	return []webhook.Event{{
		ID:          hex.EncodeToString(sum[:16]),
		Type:        notification.Kind,
		Key:         notification.Subject.Object.ID,
		OccurredAt:  notification.Timestamp,
		Payload:     document,
		ContentType: "application/xml",
	}}
}

// Braintree has no preset, and HMAC cannot describe it, because it signs one field of a form.
func ExampleCustom_braintree() {
	preset := braintree("public-key", "private-key")
	hook, err := webhook.NewHandler(printer{}, preset, webhook.Config{})
	if err != nil {
		fmt.Println(err)
		return
	}

	r := httptest.NewRequest("POST", "/webhooks/braintree", strings.NewReader(`<notification>
		<timestamp>2023-11-14T22:13:20Z</timestamp>
		<kind>subscription_charged_successfully</kind>
		<subject><subscription><id>sub1</id></subscription></subject>
	</notification>`))
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	if err := preset.Sign(r, time.Now()); err != nil {
		fmt.Println(err)
	}
	w := httptest.NewRecorder()
	hook.ServeHTTP(w, r)
	fmt.Println(w.Code)
	// Output:
	// store braintree:345654a572d73ecf140f1b7bdb2e77c3 subscription_charged_successfully sub1
	// 200
}
