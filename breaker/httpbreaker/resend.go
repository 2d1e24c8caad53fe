package httpbreaker

import (
	"go/version"
	"io"
	"maps"
	"net/http"
	"runtime"
	"slices"
	"strings"

	"github.com/semel-go/semel/internal/provider/request"
)

// sendOnce keeps net/http from resending a request over HTTP/1.1, because the ledger of package
// dedup/calls would miss that attempt. After a reused connection fails, net/http resends two kinds of
// request: see its Request.isReplayable.
//
// One kind has a method such as GET, and a body that can be read again. So sendOnce gives it one that
// cannot. If that body is empty, net/http leaves it out.
//
// The other kind has an idempotency header. net/http recognizes those headers only in canonical case,
// while servers ignore case. So sendOnce writes their names in lower case. GetBody stays, so an unsent
// request can still be retried.
func sendOnce(req *http.Request) {
	switch req.Method {
	case "", http.MethodGet, http.MethodHead, http.MethodOptions:
		req.GetBody = nil
		if req.Body == nil || req.Body == http.NoBody {
			req.Body = io.NopCloser(strings.NewReader(""))
		}
		return
	}
	cloned := false
	for _, key := range [...][2]string{{"Idempotency-Key", "idempotency-key"}, {"X-Idempotency-Key", "x-idempotency-key"}} {
		values, ok := req.Header[key[0]]
		if !ok {
			continue
		}
		if !cloned { // do not modify the caller's header
			req.Header = maps.Clone(req.Header)
			cloned = true
		}
		delete(req.Header, key[0])
		req.Header[key[1]] = values
	}
}

func hasBody(req *http.Request) bool { return req.Body != nil && req.Body != http.NoBody }

// canRewind reports whether req can be sent a second time.
func canRewind(req *http.Request) bool { return !hasBody(req) || req.GetBody != nil }

// rewound returns a copy of a request that was sent, or nil if its body cannot be read again.
func rewound(req *http.Request) *http.Request {
	if !hasBody(req) {
		return req
	}
	if !canRewind(req) {
		return nil
	}
	body, err := req.GetBody()
	if err != nil {
		return nil
	}
	again := req.WithContext(req.Context())
	again.Body = body
	return again
}

// avoidHTTP2Resends restricts t to HTTP/1.1 before Go 1.27. Those versions resend a request whose HTTP/2
// stream the server has reset with PROTOCOL_ERROR, although the server may have executed it.
func avoidHTTP2Resends(t *http.Transport) {
	if version.Compare(runtime.Version(), "go1.27") >= 0 {
		return
	}
	t.Protocols = new(http.Protocols)
	t.Protocols.SetHTTP1(true)
	if tls := t.TLSClientConfig; tls != nil { // a clone of http.DefaultTransport still offers HTTP/2 in its handshake
		tls.NextProtos = slices.DeleteFunc(slices.Clone(tls.NextProtos), func(name string) bool { return name == "h2" })
	}
}

// noteRedirect tells the ledger if a client made req to follow a redirect. The provider may have executed
// the request that it redirected, whatever the result of req is.
func noteRedirect(req *http.Request) {
	if req != nil && req.Response != nil {
		request.NoteRedirect(req.Context())
	}
}
