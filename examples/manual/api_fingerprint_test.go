package manual_test

import (
	"crypto/rand"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/examples/manual"
	"github.com/semel-go/semel/idempotency"
	"github.com/semel-go/semel/internal/testkit/pgtest"
)

// A browser repeats an upload with a new boundary, and an encoder reorders JSON fields. Both got 422.
func TestFingerprint(t *testing.T) {
	t.Parallel()

	type body struct{ mediaType, text string }
	asJSON := func(text string) body { return body{"application/json", text} }
	upload := func(filename, content string) body {
		const form = "--%s\r\nContent-Disposition: form-data; name=scan; filename=%s\r\n\r\n%s\r\n--%[1]s--\r\n"
		boundary := rand.Text()
		return body{"multipart/form-data; boundary=" + boundary, fmt.Sprintf(form, boundary, filename, content)}
	}
	tests := []struct {
		name          string
		first, second body
		status        int
	}{
		{"NewBoundary", upload("a", "PDF"), upload("a", "PDF"), 201},
		{"OtherContent", upload("a", "PDF"), upload("a", "PNG"), 422},
		{"OtherFilename", upload("a", "PDF"), upload("b", "PDF"), 422},
		{"ReorderedFields", asJSON(`{"a":1,"b":{"c":2,"d":3}}`), asJSON(`{"b": {"d": 3, "c": 2}, "a": 1}`), 201},
		{"OtherEscapes", asJSON(`[{"a":"ü/"},[],null]`), asJSON(`[{"a":"\u00fc\/"},[],null]`), 201},
		{"OtherDirectory", upload(`"a/x"`, "PDF"), upload(`"b/x"`, "PDF"), 422},
		{"EmptyList", asJSON(`[]`), asJSON(`null`), 422},
		{"OtherCase", asJSON(`{"a":1}`), asJSON(`{"A":1}`), 422},
		{"ReorderedList", asJSON(`[1,2]`), asJSON(`[2,1]`), 422},
		{"LargeNumbers", asJSON(`9007199254740992`), asJSON(`9007199254740993`), 422},
		{"SecondValue", asJSON(`{} 1`), asJSON(`{} 2`), 422},
		{"SameInvalidBody", asJSON(`{a`), asJSON(`{a`), 201},
		{"OtherInvalidBody", asJSON(`{a`), asJSON(`{b`), 422},

		// Decoded into a map, each of these pairs was equal. So the second request got the first one's response.
		{"Latin1", asJSON("\"M\xfcller\""), asJSON("\"M\xf6ller\""), 422},
		{"LoneSurrogates", asJSON(`{"\ud800":1}`), asJSON(`{"\ud801":1}`), 422},
		{"RepeatedField", asJSON(`{"a":{"cents":1},"a":{}}`), asJSON(`{"a":{"cents":2},"a":{}}`), 422},
		{"FieldInTwoCases", asJSON(`{"cents":1,"Cents":2}`), asJSON(`{"Cents":2,"cents":1}`), 422},
		{"FileThatLooksLikeJSON", body{"text/plain", "1"}, body{"text/plain", "\n1"}, 422},
	}
	db := pgtest.New(t)
	cfg := manual.ForOldClients(func(*http.Request) string { return "ann" })
	cfg.Schema, cfg.Fingerprint = db.Schema, manual.Fingerprint
	keys, err := idempotency.New(db.Pool, "shop", cfg)
	require.NoError(t, err)
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			runs := 0
			h := keys.Handler(func(w http.ResponseWriter, _ *http.Request, _ pgx.Tx) error {
				runs++
				w.WriteHeader(http.StatusCreated)
				return nil
			})
			post := func(b body) int {
				w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodPost, "/orders", strings.NewReader(b.text))
				r.Header.Set("X-Idempotency-Key", tt.name)
				r.Header.Set("Content-Type", b.mediaType)
				h.ServeHTTP(w, r)
				return w.Code
			}

			require.Equal(t, 201, post(tt.first))
			require.Equal(t, tt.status, post(tt.second))
			require.Equal(t, 1, runs)
		})
	}
}
