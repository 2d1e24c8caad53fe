package httpbreaker

import (
	"maps"
	"net/http"

	"github.com/semel-go/semel/internal/provider/storedreply"
)

// sendOnce keeps net/http from resending a request with a non-idempotent
// method. Request.isReplayable recognizes idempotency headers only in canonical
// case, while servers ignore case. GetBody stays, so an unsent request can
// still be retried.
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

// noteRedirect tells the ledger of calls if a client made req to follow a redirect.
func noteRedirect(req *http.Request) {
	if req != nil && req.Response != nil {
		storedreply.NoteRedirect(req.Context())
	}
}
