package webhook_test

import (
	"encoding/hex"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/transports/webhook"
)

const mollieToken = "example-token-in-the-url"

func mollieCall(query, form string) *http.Request {
	r := notice{form, map[string]string{"Content-Type": "application/x-www-form-urlencoded"}}.unsigned()
	r.URL.RawQuery = query
	return r
}

func TestMollie_SignatureHeader(t *testing.T) {
	t.Parallel()

	right := hex.EncodeToString(macOf("secret", body))
	tests := []struct {
		name   string
		lines  []string
		status int
	}{
		{"WithoutPrefix", []string{right}, http.StatusOK},
		{"JoinedByAProxy", []string{"sha256=00, sha256=" + right}, http.StatusOK},
		{"TooMany", append(slices.Repeat([]string{"00"}, 32), right), http.StatusUnauthorized},
		{"TooLong", []string{strings.Repeat("0", 4096), right}, http.StatusUnauthorized},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			r := notice{body: body}.unsigned()
			r.Header["X-Mollie-Signature"] = tt.lines

			require.Equal(t, tt.status, setup(t, webhook.Mollie("secret"), webhook.Config{}).serve(r).Code)
		})
	}
}

func FuzzMollieSignature(f *testing.F) {
	right := hex.EncodeToString(macOf("secret", body))
	f.Add("sha256="+right, "")
	f.Add("sha256=00,,", right[:62])
	f.Fuzz(func(t *testing.T, first, second string) {
		r := notice{body: body}.unsigned()
		r.Header["X-Mollie-Signature"] = []string{first, second}

		if setup(t, webhook.Mollie("secret"), webhook.Config{}).serve(r).Code != http.StatusUnauthorized {
			require.Contains(t, strings.ToLower(first+","+second), right)
		}
	})
}

func TestMollieClassic_Query(t *testing.T) {
	t.Parallel()

	b := setup(t, webhook.MollieClassic(mollieToken), webhook.Config{})
	for query, text := range map[string]string{
		"token=":                          "signature is missing",
		"token=" + mollieToken[:16]:       "signature is wrong",
		"token=" + mollieToken + "&token": "a signed header came more than once",
		"token=" + mollieToken + strings.Repeat("&a", 4096): "signature is malformed",
	} {
		b.requireRefused(t, http.StatusUnauthorized, text, mollieCall(query, "id=tr_1"))
	}
	require.Equal(t, http.StatusOK, b.serve(mollieCall("order=42&token="+mollieToken, "id=ord_1.kEn1PlbGa")).Code)
	require.Equal(t, "ord_1.kEn1PlbGa", string(b.store.stored()[0].Key))
}

func TestMollieClassic_InvalidToken(t *testing.T) {
	t.Parallel()

	for token, want := range map[string]string{"guessable": "shorter than 16", "a+token/that=needs&escaping": "only letters"} {
		_, err := webhook.NewHandler(&fakeStore{}, webhook.MollieClassic(token), webhook.Config{})

		require.ErrorContains(t, err, want)
		require.NotContains(t, err.Error(), token)
	}
}

func FuzzMollieClassicCall(f *testing.F) {
	f.Add("token="+mollieToken, "id=tr_1")
	f.Add("token="+mollieToken, "id=tr_1%2F..%2Fcustomers")
	f.Add("token=%zz&token;=", "id=tr_1")
	f.Fuzz(func(t *testing.T, query, form string) {
		b := setup(t, webhook.MollieClassic(mollieToken), webhook.Config{})

		b.serve(mollieCall(query, form))

		for _, msg := range b.store.stored() {
			values, _ := url.ParseQuery(query)
			require.Equal(t, []string{mollieToken}, values["token"])
			require.Equal(t, url.PathEscape(string(msg.Key)), string(msg.Key))
		}
	})
}
