package webhook_test

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/transports/webhook"
)

const (
	adyenKey = "6b6579" // "key"

	adyenPayment = `{"amount":{"currency":"EUR","value":1999},"eventCode":"AUTHORISATION","merchantAccountCode":"Shop",` +
		`"merchantReference":"order:42","pspReference":"P1","success":"true"}`
)

func adyenNotice(items ...string) notice {
	return notice{body: `{"live":"true","notificationItems":[{"NotificationRequestItem":` +
		strings.Join(items, `},{"NotificationRequestItem":`) + `}]}`}
}

func signedAdyenBody(t testing.TB, items ...string) string {
	t.Helper()
	signed, err := io.ReadAll(adyenNotice(items...).signedBy(t, webhook.Adyen(adyenKey)).Body)
	require.NoError(t, err)
	return string(signed)
}

// Each body keeps a valid signature for one parser, and tells another parser something else.
func TestAdyen_RefusesBodiesWithTwoReadings(t *testing.T) {
	t.Parallel()

	tests := []struct{ name, old, new string }{
		{"RepeatedValue", `"value":1999`, `"value":9999,"value":1999`},
		{"RepeatedAmount", `"amount":`, `"amount":{"value":9999},"amount":`},
		{"OtherCase", `"success":"true"`, `"success":"true","Success":"false"`},
		{"OtherCaseOfAnAbsentField", `"success":"true"`, `"success":"true","OriginalReference":"P2"`},
		{"FoldedLetter", `"success":"true"`, `"success":"true","ſuccess":"false"`},
		{"ObjectForAnAbsentField", `"success":"true"`, `"success":"true","originalReference":{}`},
		{"MovedColon", `"Shop","merchantReference":"order:42"`, `"Shop:order","merchantReference":"42"`},
		{"TextAfterTheEnd", `}}]}`, `}}]}{}`},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t, webhook.Adyen(adyenKey), webhook.Config{})
			altered := strings.Replace(signedAdyenBody(t, adyenPayment), tt.old, tt.new, 1)

			b.requireRefused(t, http.StatusUnauthorized, "signature is malformed", notice{body: altered}.unsigned())
		})
	}
}

func TestAdyen_Limits(t *testing.T) {
	t.Parallel()

	preset := webhook.Adyen(adyenKey)
	b := setup(t, preset, webhook.Config{})
	items := slices.Repeat([]string{adyenPayment}, 1001)
	wide := `{` + strings.Repeat(`"a":0,`, 4096) + `"a":0}`

	b.requireRefused(t, http.StatusRequestEntityTooLarge, "body is too large", adyenNotice(items...).unsigned())
	b.requireRefused(t, http.StatusRequestEntityTooLarge, "body is too large", adyenNotice(wide).unsigned())
	require.Equal(t, http.StatusOK, b.serve(adyenNotice(items[1:]...).signedBy(t, preset)).Code)
}

func TestAdyen_RefusesAFormWithItsCause(t *testing.T) {
	t.Parallel()

	b := setup(t, webhook.Adyen(adyenKey), webhook.Config{})
	form := notice{"pspReference=P1&eventCode=AUTHORISATION", map[string]string{"Content-Type": "application/x-www-form-urlencoded"}}

	b.requireRefused(t, http.StatusUnsupportedMediaType, "content type is not accepted: set the webhook's method to JSON", form.unsigned())
}

func TestAdyen_RequireLive(t *testing.T) {
	t.Parallel()

	tests := []struct {
		preset           webhook.Preset
		body, live, test string
	}{
		{webhook.Adyen(adyenKey), adyenNotice(adyenPayment).body, `"live":"true"`, `"live":"false"`},
		{webhook.AdyenPlatform(adyenKey), `{"type":"a","environment":"live"}`, `"live"`, `"test"`},
	}
	for _, tt := range tests {
		b := setup(t, tt.preset, webhook.Config{RequireLive: true})

		for _, body := range []string{tt.body, strings.Replace(tt.body, tt.live, tt.test, 1)} {
			require.Equal(t, "[accepted]", b.serve(notice{body: body}.signedBy(t, tt.preset)).Body.String())
		}

		require.Equal(t, webhook.Stats{Stored: 1, NotLive: 1}, b.Stats(), tt.preset.Name())
	}
}

func TestAdyenPlatform_Identity(t *testing.T) {
	t.Parallel()

	preset := webhook.AdyenPlatform(adyenKey)
	b := setup(t, preset, webhook.Config{})

	for _, body := range []string{
		`{"type":"transfer.updated","data":{"id":"T1","sequenceNumber":3}}`,
		`{"type":"transfer.updated","data":{"id":"T1","sequenceNumber":"4"}}`,
		`{"type":"token.created","eventId":"E1","createdAt":"2023-11-14T22:13:20Z","data":{}}`,
		`{"type":"token.created","eventId":"E1","createdAt":"2023-11-14T22:15:20Z","data":{}}`,
		`{"type":"token.disabled","eventId":"E1","data":{}}`,
		`[]`,
	} {
		b.serve(notice{body: body}.signedBy(t, preset))
	}

	want := []string{
		"adyen-platform:transfer.updated:T1:3", "adyen-platform:transfer.updated:T1:4",
		"adyen-platform:token.created:E1", "adyen-platform:token.disabled:E1", "",
	}
	require.Equal(t, want, idsOf(b.store.stored()))
	require.EqualValues(t, 3, b.store.stored()[0].Version)
}

// Whatever the body, a handler that reads a stored payload sees only signed values.
func FuzzAdyenBody(f *testing.F) {
	signed := signedAdyenBody(f, adyenPayment)
	f.Add(signed)
	f.Add(strings.Replace(signed, `"value":1999`, `"value":1999,"VALUE":9999`, 1))
	f.Add(strings.Replace(signed, `1999`, `9999`, 1))
	f.Add(strings.Replace(signed, `"success"`, `"OriginalReference":"P2","success"`, 1))
	f.Add(signedAdyenBody(f, adyenPayment, `{"pspReference":"P2","amount":null}`))
	f.Add(`{"notificationItems":[null,{"NotificationRequestItem":[]}]}`)
	f.Fuzz(func(t *testing.T, body string) {
		b := setup(t, webhook.Adyen(adyenKey), webhook.Config{})

		w := b.serve(notice{body: body}.unsigned())

		require.Equal(t, w.Code == http.StatusOK, len(b.store.stored()) > 0)
		for _, msg := range b.store.stored() {
			var n struct {
				PspReference, OriginalReference, MerchantAccountCode, MerchantReference, EventCode string

				Success        json.RawMessage
				Amount         struct{ Value, Currency json.RawMessage }
				AdditionalData struct{ HmacSignature string }
			}
			if json.Unmarshal(msg.Payload, &n) != nil {
				continue // the handler reads no value at all
			}
			text := fmt.Sprintf("%s:%s:%s:%s:%s:%s:%s:%s", n.PspReference, n.OriginalReference, n.MerchantAccountCode, n.MerchantReference,
				scalarOf(n.Amount.Value), scalarOf(n.Amount.Currency), n.EventCode, scalarOf(n.Success))
			require.Equal(t, base64.RawStdEncoding.EncodeToString(macOf("key", text)), strings.TrimRight(n.AdditionalData.HmacSignature, "="))
		}
	})
}

func scalarOf(raw json.RawMessage) (text string) {
	if json.Unmarshal(raw, &text) != nil {
		return string(raw)
	}
	return text
}
