package webhook_test

import (
	"crypto/x509"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/transports/webhook"
)

// PayPal's certificate was "not trusted" for any of several causes, and an operator could not tell which.
// The log names each check once a minute, so that one cause hides no other. The response stays.
func TestLog_NamesTheFailedCheckOfACertificate(t *testing.T) {
	t.Parallel()

	synctest.Test(t, func(t *testing.T) {
		payPal, key := newFakePayPal(t), rsaKeys().payPal
		fileOf := func(c *x509.Certificate) []byte { return payPal.file(t, c, &key.PublicKey) }
		valid, expired, early := certificateOf(payPalName), certificateOf(payPalName), certificateOf(payPalName)
		expired.NotAfter, early.NotBefore = time.Now().Add(-time.Hour), time.Now().Add(time.Hour)
		tests := []struct {
			url  string
			file []byte
			want string
		}{
			{"urn:forged", nil, "URL is not PayPal's"},
			{strings.Replace(payPalURL, "api.", "api.sandbox.", 1), nil, "URL is the sandbox's"},
			{payPalURL, fileOf(certificateOf("forged.example")), "common name is not PayPal's"},
			{payPalURL, fileOf(certificateOf(payPalSandboxName)), "common name is the sandbox's"},
			{payPalURL, fileOf(expired), "has expired"},
			{payPalURL, fileOf(early), "is not valid yet"},
			{payPalURL, pemOf(issueCertificate(t, valid, &key.PublicKey, valid, key)), "no chain leads to PayPalConfig.Roots"},
		}
		b := setup(t, webhook.PayPal(payPal.config(), payPalHook), webhook.Config{})
		for _, tt := range tests {
			payPal.serveEverywhere(tt.file)

			for range 2 {
				b.requireRefused(t, http.StatusUnauthorized, "certificate is not trusted", payPalRequest(t, key, tt.url))
			}

			require.Equal(t, 1, strings.Count(b.log.String(), tt.want), "%s in %s", tt.want, b.log)
		}
		require.NotContains(t, b.log.String(), "forged")
	})
}

// Other refusals also blamed the signature or the size, although their cause was elsewhere.
func TestLog_NamesTheFailedCheck(t *testing.T) {
	t.Parallel()

	adyen, payPal := webhook.Adyen("6b6579"), webhook.PayPal(webhook.PayPalConfig{TestKey: rsaKeys().payPal}, payPalHook)
	items := func(list string) *http.Request { return rawRequest([]byte(`{"notificationItems":[`+list+`]}`), nil) }
	withHeader := func(name string, values ...string) *http.Request {
		r := payPalRequest(t, rsaKeys().payPal, payPalURL)
		r.Header[name] = values
		return r
	}
	const malformed = "signature is malformed"
	tests := []struct {
		name         string
		preset       webhook.Preset
		request      *http.Request
		answer, want string
	}{
		{"MissingHeader", payPal, withHeader("Paypal-Cert-Url"), "signature is missing", "Paypal-Cert-Url is missing"},
		{"RepeatedHeader", payPal, withHeader("Paypal-Auth-Algo", "forged", "forged"), "a signed header came more than once", "Paypal-Auth-Algo is repeated"},
		{"Algorithm", payPal, withHeader("Paypal-Auth-Algo", "forged"), malformed, "is not SHA256withRSA"},
		{"Time", payPal, withHeader("Paypal-Transmission-Time", "forged"), malformed, "is not in RFC 3339"},
		{"UnixTime", webhook.Stripe("whsec_madeupforsemel"), withHeader("Stripe-Signature", "t=forged"), malformed, "not a Unix time"},
		{"NoJSON", adyen, items("forged"), malformed, "not JSON"},
		{"Colon", adyen, items(`{"NotificationRequestItem":{"pspReference":"forged:1"}}`), malformed, "has a colon"},
		{"Member", adyen, items(`{"NotificationRequestItem":{"success":["forged"]}}`), malformed, "member success"},
		{"Items", adyen, items(strings.Repeat("{},", 1000) + "{}"), "body is too large", "too many items"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t, tt.preset, webhook.Config{})

			require.Equal(t, tt.answer+"\n", b.serve(tt.request).Body.String())
			require.Contains(t, b.log.String(), tt.want)
			require.NotContains(t, b.log.String(), "forged")
		})
	}
}
