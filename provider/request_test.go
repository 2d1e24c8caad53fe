package provider_test

import (
	"cmp"
	"encoding/json"
	"math"
	"math/big"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/internal/tables/callstore"
	"github.com/semel-go/semel/provider"
)

func requesting(r provider.Request) provider.Call[bill, payment] {
	return provider.Call[bill, payment]{Request: func(bill) provider.Request { return r }, Then: record[payment]}
}

// The provider receives each form of a request as it is described, and a user's text stays within its segment.
func TestRequest_IsSent(t *testing.T) {
	t.Parallel()

	const jsonType = "application/json"
	tests := []struct {
		name                           string
		request                        provider.Request
		method, uri, body, contentType string
	}{
		{name: "JSON", request: postBill(bill{"INV-1", 100}), uri: "/v1/charges", body: billJSON, contentType: jsonType},
		{name: "PointerMarshaler", request: provider.Request{Body: struct{ N big.Int }{*big.NewInt(7)}}, uri: "/v1/", body: `{"N":7}`, contentType: jsonType},
		{name: "RawJSON", request: provider.Request{Path: "/", Body: json.RawMessage(`{ "a": 1 }`)}, uri: "/v1/", body: `{ "a": 1 }`, contentType: jsonType},
		{
			name: "Form", request: provider.Request{Path: "/charges", Body: url.Values{"note": {"a&b=c"}, "amount": {"100"}}},
			uri: "/v1/charges", body: "amount=100&note=a%26b%3Dc", contentType: "application/x-www-form-urlencoded",
		},
		{
			name: "Bytes", request: provider.Request{Path: "/charges", Body: []byte("<charge/>"), Header: http.Header{"content-type": {"text/xml"}}},
			uri: "/v1/charges", body: "<charge/>", contentType: "text/xml",
		},
		{name: "NoBody", request: provider.Request{Method: "delete", Path: "/cards/1"}, method: http.MethodDelete, uri: "/v1/cards/1"},
		{
			name: "Params", request: provider.Request{Path: "/users/{id}/cards/{card}:block?why={why}&who={id}", Params: []string{"../a b?#{x}", "%2e", "a&b=ü", ".."}},
			uri: "/v1/users/..%2Fa%20b%3F%23%7Bx%7D/cards/%252e:block?why=a%26b%3D%C3%BC&who=..",
		},
		{name: "URLInQuery", request: provider.Request{Path: "/charges?back=https://shop.example/../a"}, uri: "/v1/charges?back=https://shop.example/../a"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			b := setup(t, paid)
			cfg := withKeys()
			cfg.URL, cfg.Header = b.server.URL+"/v1/", http.Header{"x-api-key": {"k1"}}

			b.process(t, requesting(tt.request).At(b.provider(t, cfg)).Func())

			require.Equal(t, paidEffect, b.ending(t))
			got := b.requests()[0]
			require.Equal(t, received{cmp.Or(tt.method, http.MethodPost), tt.uri, tt.body, got.header}, got)
			require.Equal(t, tt.contentType, got.header.Get("Content-Type"))
			require.Equal(t, "k1", got.header.Get("X-Api-Key"))
			require.Equal(t, []string{b.call(t).Key}, b.keys())
		})
	}
}

// An invalid request makes a dead letter whose error does not quote the path. The call stays unsent, so even a
// provider without keys needs no operator for it.
func TestRequest_IsRefused(t *testing.T) {
	t.Parallel()

	user := func(id string) provider.Request { return provider.Request{Path: "/s3cret/{id}", Params: []string{id}} }
	tests := []struct {
		name    string
		request provider.Request
		want    string
	}{
		{name: "Get", request: provider.Request{Method: "get", Path: "/s3cret"}, want: "fetch with a Read"},
		{name: "Head", request: provider.Request{Method: http.MethodHead, Path: "/s3cret"}, want: "fetch with a Read"},
		{name: "BadMethod", request: provider.Request{Method: "P OST", Path: "/s3cret"}, want: "Method is invalid"},
		{name: "NoSlash", request: provider.Request{Path: "s3cret"}, want: `must begin with "/"`},
		{name: "Fragment", request: provider.Request{Path: "/s3cret#1/refund"}, want: "must be escaped"},
		{name: "FragmentInQuery", request: provider.Request{Path: "/s3cret?a=#1"}, want: "must be escaped"},
		{name: "SpaceInQuery", request: provider.Request{Path: "/s3cret?a=b c"}, want: "must be escaped"},
		{name: "BadEscape", request: provider.Request{Path: "/s3cret/100%"}, want: "must be escaped"},
		{name: "EscapesWouldBeUndone", request: provider.Request{Path: "/s3cret/ü/{id}", Params: []string{"../a"}}, want: "must be escaped"},
		{name: "TwoSlashes", request: provider.Request{Path: "/s3cret//refund"}, want: `has "//"`},
		{name: "DotSegment", request: provider.Request{Path: "/s3cret/../refund?a=b"}, want: "has a segment"},
		{name: "EscapedDotSegment", request: provider.Request{Path: "/s3cret/%2E%2e"}, want: "has a segment"},
		{name: "EmptyParam", request: user(""), want: "Params[0] is empty"},
		{name: "DotParam", request: user("."), want: "has a segment"},
		{name: "DotsParam", request: user(".."), want: "has a segment"},
		{name: "MissingParam", request: provider.Request{Path: "/s3cret/{id}"}, want: "braces for 1 values, but Params has 0"},
		{name: "ExtraParam", request: provider.Request{Path: "/s3cret", Params: []string{"1"}}, want: "braces for 0 values, but Params has 1"},
		{name: "OpenBrace", request: provider.Request{Path: "/s3cret/{id", Params: []string{"1"}}, want: "not closed"},
		{name: "Reader", request: provider.Request{Body: strings.NewReader("s3cret")}, want: "pass its bytes"},
		{name: "NotANumber", request: provider.Request{Body: math.NaN()}, want: "cannot be encoded"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			b := setup(t, paid)

			b.process(t, requesting(tt.request).At(b.provider(t, withoutKeys())).Func())

			require.Equal(t, "permanent", b.ending(t))
			require.Contains(t, b.lastError(t), tt.want)
			require.NotContains(t, b.lastError(t), "s3cret")
			require.Equal(t, callstore.Ready, b.call(t).State)
			require.Empty(t, b.requests())
		})
	}
}

// A request's own idempotency key would be replaced in silence, or would differ in each repeat.
func TestRequest_OwnKeyInHeader(t *testing.T) {
	t.Parallel()
	b := setup(t, paid)

	b.process(t, requesting(provider.Request{Header: http.Header{"idempotency-key": {"mine"}}}).At(b.provider(t, withKeys())).Func())

	require.Contains(t, b.lastError(t), "derive your own key in Options.Key")
	require.Empty(t, b.requests())
}

// With KeyInBody, the ledger repeats a call without seeing its key. So a request is sent only if it contains that key.
func TestRequest_KeyInBody(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name    string
		request func(key string, _ bill) provider.Request
		isSent  bool
	}{
		{name: "JSON", isSent: true, request: func(key string, _ bill) provider.Request {
			return provider.Request{Body: map[string]string{"key": key}}
		}},
		{name: "Form", isSent: true, request: func(key string, _ bill) provider.Request { return provider.Request{Body: url.Values{"key": {key}}} }},
		{name: "Path", isSent: true, request: func(key string, _ bill) provider.Request {
			return provider.Request{Method: http.MethodPut, Path: "/charges/{key}", Params: []string{key}}
		}},
		{name: "Missing", request: func(_ string, b bill) provider.Request { return postBill(b) }},
		{name: "Changed", request: func(key string, _ bill) provider.Request { return provider.Request{Body: strings.ToUpper(key)} }},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			b := setup(t, lost, paid)
			options := calls.Options{KeyTTL: withKeys().Calls.KeyTTL, KeyInBody: true, Key: func(c calls.Call) string { return `a&b:"/` + c.Message }}
			call := provider.Call[bill, payment]{RequestWithKey: tt.request, Then: record[payment]}

			b.process(t, call.At(b.provider(t, provider.Config{Calls: options})).Func())

			if !tt.isSent {
				require.Contains(t, b.lastError(t), "Options.Key")
				require.Empty(t, b.requests())
				return
			}
			require.Equal(t, paidEffect, b.ending(t))
			require.Equal(t, b.requests()[0], b.requests()[1])
		})
	}
}
