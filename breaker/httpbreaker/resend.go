package httpbreaker

import (
	"maps"
	"net/http"

	"github.com/semel-go/semel/internal/provider/request"
)

// sendOnce keeps net/http from resending a request with a non-idempotent method over
// HTTP/1.1, because the ledger of package dedup/calls would miss that attempt. It has
// no effect on the resends of HTTP/2, which the package documentation describes.
//
// After a reused connection fails, net/http resends such a request if it has an
// idempotency header. It recognizes those headers only in canonical case (see its
// Request.isReplayable), while servers ignore case. So sendOnce writes their names
// in lower case. GetBody stays, so an unsent request can still be retried.
func sendOnce(req *http.Request) {
	switch req.Method {
	case "", http.MethodGet, http.MethodHead, http.MethodOptions, http.MethodTrace:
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

// noteRedirect tells the ledger if a client made req to follow a redirect. The provider may have executed
// the request that it redirected, whatever the result of req is.
func noteRedirect(req *http.Request) {
	if req != nil && req.Response != nil {
		request.NoteRedirect(req.Context())
	}
}
