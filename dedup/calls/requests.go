package calls

import (
	"context"
	"net/http/httptrace"
	"slices"
	"sync/atomic"
)

// requests counts the HTTP requests of a try, which is one invocation of [Ledger.Do]. net/http and
// provider SDKs resend a request after a lost answer, and return only the last error. The counts
// tell the ledger that an earlier request may have had an effect: see answer.go.
type requests struct {
	all atomic.Int32

	// keyed counts the requests that carry the call's idempotency key in a header.
	keyed atomic.Int32
}

// count returns a context whose requests are counted.
func (r *requests) count(ctx context.Context, key string) context.Context {
	// One request may carry the key in several headers. So each header only sets this flag, and the request
	// is counted once all its headers are written.
	var keyed atomic.Bool
	return httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		WroteHeaderField: func(_ string, values []string) {
			if slices.Contains(values, key) || slices.Contains(values, `"`+key+`"`) {
				keyed.Store(true)
			}
		},
		WroteHeaders: func() {
			r.all.Add(1)
			if keyed.Swap(false) {
				r.keyed.Add(1)
			}
		},
	})
}
