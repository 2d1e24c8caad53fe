package provider_test

import (
	"bytes"
	"compress/gzip"
	"errors"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/dedup/calls"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/tables/callstore"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/provider"
)

const callUnknown = "call_unknown"

func gzipped(text string) reply {
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	_, _ = w.Write([]byte(text))
	_ = w.Close()
	return reply{status: http.StatusOK, body: packed.String(), header: http.Header{"Content-Encoding": {"gzip"}}}
}

func oversized() reply {
	return gzipped(`{"id":"pay_1","padding":"` + strings.Repeat("x", 16<<20) + `"}`)
}

func pages() map[string]reply {
	return map[string]reply{
		"Doctype":      ok("<!DOCTYPE html><title>Maintenance</title>"),
		"MarkAndSpace": ok("\uFEFF \r\n\t<HTML lang=en>"),
		"CalledJSON":   {status: http.StatusAccepted, body: "<html>", header: http.Header{"Content-Type": {"application/json"}}},
		"Compressed":   gzipped("<html>"),
		"Comments":     ok("<!-- proxy -->\n<!-- <b> --><html>"),
		"XHTML":        ok(`<?xml version="1.0"?> <!DOCTYPE html>`),
	}
}

func misfits() map[string]reply {
	return map[string]reply{
		"NoContent":   {status: http.StatusNoContent},
		"EmptyObject": ok(" { } "),
		"Null":        ok("null"),
		"OtherKeys":   ok(`{"message":"accepted"}`),
		"WrongType":   ok(`{"id":1}`),
		"XMLComment":  ok(`<!-- <html> --><ok/>`),
		"Truncated":   ok(`{"id":"pay_1"`),
		"XML":         {status: http.StatusOK, body: `<?xml version="1.0"?><ok/>`, header: http.Header{"Content-Type": {"text/html"}}},
	}
}

// eachProvider runs a test for a provider with idempotency keys, and for one without them.
func eachProvider(t *testing.T, name string, test func(*testing.T, provider.Config)) {
	t.Helper()
	for kind, cfg := range map[string]provider.Config{"WithKeys": withKeys(), "WithoutKeys": withoutKeys()} {
		t.Run(name+kind, func(t *testing.T) {
			t.Parallel()
			test(t, cfg)
		})
	}
}

// A response that fits is done after one request, whatever its Content-Type says.
func TestCall_ResponseFits(t *testing.T) {
	t.Parallel()

	for name, first := range map[string]reply{
		"Created":       {status: http.StatusCreated, body: paidJSON},
		"ByteOrderMark": ok("\uFEFF" + paidJSON),
		"CalledHTML":    {status: http.StatusOK, body: paidJSON, header: http.Header{"Content-Type": {"text/html"}}},
		"Compressed":    gzipped(paidJSON),
	} {
		eachProvider(t, name, func(t *testing.T, cfg provider.Config) {
			b := setup(t, first)
			cfg.Header = http.Header{"Accept-Encoding": {"gzip"}}

			b.process(t, charge[payment]().At(b.provider(t, cfg)).Func())

			require.Equal(t, paidEffect, b.ending(t))
			require.Len(t, b.requests(), 1)
		})
	}
}

// A proxy responds with a web page. The call is repeated under the same key, and needs an operator if there are no keys.
func TestCall_ResponseIsHTML(t *testing.T) {
	t.Parallel()

	for name, page := range pages() {
		eachProvider(t, name, func(t *testing.T, cfg provider.Config) {
			b := setup(t, page, paid)

			b.process(t, charge[payment]().At(b.provider(t, cfg)).Func())

			if cfg.KeyHeader == "" {
				require.Equal(t, callUnknown, b.ending(t))
				require.Len(t, b.requests(), 1)
				return
			}
			require.Equal(t, paidEffect, b.ending(t))
			require.Len(t, b.requests(), 2)
			require.Len(t, b.keys(), 1)
		})
	}
}

// A repeat would get the same unusable response, so the call is unknown after one request.
func TestCall_ResponseDoesNotFit(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	tests := misfits()
	tests["Oversized"] = oversized()
	tests["Redirect"] = reply{status: http.StatusSeeOther, header: http.Header{"Location": {"/charges/1"}}}
	for name, first := range tests {
		eachProvider(t, name, func(t *testing.T, cfg provider.Config) {
			b := setup(t, first, paid)

			b.process(t, charge[payment]().At(b.provider(t, cfg)).Func())

			require.Equal(t, callUnknown, b.ending(t))
			require.Equal(t, 1, b.letter(t).Attempts)
			require.Equal(t, callstore.Unknown, b.call(t).State)
			require.Len(t, b.requests(), 1)
		})
	}
}

// A provider wraps its results, and reports an error with a 200 whose wrapper is empty. That is no result, unless the
// result type can show it with a pointer or another field.
func TestCall_EmptyWrapper(t *testing.T) {
	t.Parallel()

	type (
		wrapped   struct{ Data struct{ Charge payment } }
		optional  struct{ Data *payment }
		list      struct{ Data []payment }
		withError struct {
			Data  payment
			Error string
		}
	)
	const failed = `{"data":null,"error":"no funds"}`
	tests := []struct {
		name, body, want string
		at               func(*provider.Provider) provider.Handler[bill]
	}{
		{name: "Null", body: failed, at: charge[wrapped]().At, want: callUnknown},
		{name: "NestedNull", body: `{"data":{"charge":null},"errors":[{}]}`, at: charge[wrapped]().At, want: callUnknown},
		{name: "EmptyObject", body: `{"data":{"charge":{}}}`, at: charge[wrapped]().At, want: callUnknown},
		{name: "Filled", body: `{"errors":null,"data":{"charge":` + paidJSON + `}}`, at: charge[wrapped]().At, want: "{{" + paidEffect + "}}"},
		{name: "Pointer", body: failed, at: charge[optional]().At, want: "{<nil>}"},
		{name: "List", body: `{"data":null}`, at: charge[list]().At, want: "{[]}"},
		{name: "OtherField", body: failed, at: charge[withError]().At, want: "{{ } no funds}"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			b := setup(t, ok(tt.body))

			b.process(t, tt.at(b.provider(t, withKeys())).Func())

			require.Equal(t, tt.want, b.ending(t))
			require.Len(t, b.requests(), 1)
		})
	}
}

// WasItDone resolves a response that does not fit, without waiting for the call's deadline. A No contradicts the
// provider's 200, so it must not lead to a second request.
func TestCall_AsksAboutAMisfit(t *testing.T) {
	t.Parallel()

	for name, tt := range map[string]struct {
		answer calls.Answer
		want   string
	}{"Yes": {calls.Yes, foundEffect}, "No": {calls.No, callUnknown}, "Unclear": {calls.Unclear, callUnknown}} {
		eachProvider(t, name, func(t *testing.T, cfg provider.Config) {
			b := setup(t, ok(`{"message":"accepted"}`), paid)
			b.keepsDeadline.Store(true)
			call := charge[payment]()
			call.WasItDone = answering(tt.answer)

			b.process(t, call.At(b.provider(t, cfg)).Func())

			require.Equal(t, tt.want, b.ending(t))
			require.Len(t, b.requests(), 1)
			require.Equal(t, 1, b.Count(t, `SELECT epoch FROM calls`), "the first attempt has decided")
		})
	}
}

// Without keys, WasItDone decides about a web page. After No, the request had not reached the provider, and is sent again.
func TestCall_AsksAboutAPage(t *testing.T) {
	t.Parallel()

	for answer, want := range map[calls.Answer]string{calls.Yes: foundEffect, calls.No: paidEffect} {
		b := setup(t, ok("<html>"), paid)
		call := charge[payment]()
		call.WasItDone = answering(answer)

		b.process(t, call.At(b.provider(t, withoutKeys())).Func())

		require.Equal(t, want, b.ending(t))
	}
}

// A call that needs no result takes every 2xx, except a web page.
func TestCall_EmptyResult(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	type accepted struct{}
	tests := misfits()
	tests["Oversized"] = oversized()
	for name, first := range tests {
		eachProvider(t, name, func(t *testing.T, cfg provider.Config) {
			b := setup(t, first)

			b.process(t, charge[accepted]().At(b.provider(t, cfg)).Func())

			require.Equal(t, "{}", b.ending(t))
			require.Equal(t, "{}", string(b.call(t).Result))
			require.Len(t, b.requests(), 1)
		})
	}
	eachProvider(t, "Page", func(t *testing.T, cfg provider.Config) {
		b := setup(t, ok("<html>"))

		b.process(t, charge[struct{}]().At(b.provider(t, cfg)).Func())

		require.Empty(t, b.effects(t))
	})
}

type checkedPayment payment

func (p *checkedPayment) Declined() bool { return p.Status == "declined" }

func (p *checkedPayment) Validate() error {
	if p.ID == "" {
		return handler.Permanent(errors.New("id is missing"))
	}
	return nil
}

// The result's Validate method refuses a 200. Its permanent mark must not reach the ledger, which would charge again
// under a new key in a replay.
func TestCall_InvalidResult(t *testing.T) {
	t.Parallel()
	b := setup(t, ok(`{"status":"paid"}`), paid)
	h := charge[checkedPayment]().At(b.provider(t, withKeys())).Func()

	b.process(t, h)
	require.Equal(t, callUnknown, b.ending(t))
	require.Contains(t, b.lastError(t), "id is missing")
	b.replay(t, h, handler.Processed)

	require.Len(t, b.keys(), 1)
}

// A struct of pointers decodes any object without an error. A response that sets none of its fields is still no result.
func TestCall_ResultOfPointers(t *testing.T) {
	t.Parallel()
	b := setup(t, ok(`{"message":"accepted"}`))

	b.process(t, charge[*struct{ ID *string }]().At(b.provider(t, withKeys())).Func())

	require.Equal(t, callUnknown, b.ending(t))
}

// A listed status is a result only if its body says so, and if it cannot be the provider's complaint about a used key.
func TestCall_Declines(t *testing.T) {
	t.Parallel()

	declined := func(status int) reply { return reply{status: status, body: declinedJSON} }
	tests := []struct {
		name    string
		replies []reply
		want    string
	}{
		{name: "First402", replies: []reply{declined(402)}, want: declinedEffect},
		{name: "First422", replies: []reply{declined(422)}, want: declinedEffect},
		{name: "LongBody", replies: []reply{{status: 402, body: `{"x":"` + strings.Repeat("x", 9000) + `",` + declinedJSON[1:]}}, want: declinedEffect},
		{name: "WithoutID", replies: []reply{{status: 402, body: `{"status":"declined"}`}}, want: "{ declined}"},
		{name: "NotListed", replies: []reply{declined(400)}, want: "permanent"},
		{name: "NotDeclined", replies: []reply{{status: 402, body: paidJSON}}, want: "permanent"},
		{name: "Page", replies: []reply{{status: 402, body: "<html>"}}, want: "permanent"},
		{name: "Duplicate", replies: []reply{{status: 422, body: `{"status":"declined","type":"idempotency_error"}`}}, want: callUnknown},
		{name: "Repeat402", replies: []reply{lost, declined(402)}, want: declinedEffect},
		{name: "Repeat422", replies: []reply{lost, declined(422)}, want: callUnknown},
		{name: "Repeat422After503", replies: []reply{unavailable, declined(422)}, want: callUnknown},
		{name: "First422AfterRateLimit", replies: []reply{{status: 429, header: http.Header{"Retry-After": {"0.01"}}}, declined(422)}, want: declinedEffect},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			b := setup(t, tt.replies...)
			call := charge[checkedPayment]()
			call.Declines = []int{402, 422}

			b.runJobs(t, 1, call.At(b.provider(t, provider.Config{KeyHeader: "Idempotency-Key", Calls: calls.Stripe()})), nil)

			require.Equal(t, tt.want, b.ending(t))
			require.Len(t, b.requests(), len(tt.replies))
		})
	}
}

// A process crashes after a charge, and another one gets a decline for its repeat. It learns from the ledger that
// the request is a repeat, so it does not book a 422 as a decline.
func TestCall_DeclineAfterACrash(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name    string
		status  int
		asks    bool
		outcome handler.Outcome
		want    string
	}{
		{name: "402", status: 402, outcome: handler.Processed, want: declinedEffect},
		{name: "422", status: 422, outcome: handler.Dead},
		{name: "422WithWasItDone", status: 422, asks: true, outcome: handler.Processed, want: foundEffect},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			b := setup(t, paid, reply{status: tt.status, body: declinedJSON})
			call := charge[payment]()
			call.Declines = []int{402, 422}
			if tt.asks {
				call.WasItDone = answering(calls.Yes)
			}
			b.crash(t, call.At(b.provider(t, withKeys())).Func())

			b.replay(t, call.At(b.provider(t, withKeys())).Func(), tt.outcome)

			if tt.outcome == handler.Dead {
				require.Empty(t, b.effects(t))
				require.Equal(t, callstore.Unknown, b.call(t).State)
				return
			}
			require.Equal(t, tt.want, b.ending(t))
		})
	}
}

// resending is an HTTP client that sends each request twice, and returns the second response.
type resending struct{ http.RoundTripper }

func (r resending) RoundTrip(req *http.Request) (*http.Response, error) {
	if resp, err := r.RoundTripper.RoundTrip(req); err == nil {
		_ = resp.Body.Close()
	}
	again := req.Clone(req.Context())
	again.Body, _ = req.GetBody()
	return r.RoundTripper.RoundTrip(again)
}

// The user's own Base resends a request within one attempt. The 422 to that resend is no decline either.
func TestCall_DeclineAfterAResend(t *testing.T) {
	t.Parallel()
	b := setup(t, unavailable, reply{status: 422, body: declinedJSON})
	cfg := withKeys()
	cfg.Transport.Base = resending{b.server.Client().Transport}
	call := charge[payment]()
	call.Declines = []int{422}

	b.process(t, call.At(b.provider(t, cfg)).Func())

	require.Equal(t, callUnknown, b.ending(t))
}
