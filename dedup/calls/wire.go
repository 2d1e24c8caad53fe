package calls

import (
	"context"
	"net/http/httptrace"
	"slices"
	"sync"
)

// wire watches the HTTP requests of one run of a user's function, whichever client of net/http sends them.
// The function's error describes only its last request, and an earlier one may have had an effect.
// It is safe for concurrent use.
type wire struct {
	key string // the call's idempotency key

	mu sync.Mutex // guards the fields below

	// all counts the requests whose headers were written. keyed counts those with the key in a header, and
	// writes those that may change something at the provider.
	all           int
	keyed, writes tally
}

// tally counts the requests of one kind.
type tally struct {
	n int

	// beforeLast is n without the latest request of any kind.
	beforeLast int

	// isNext reports that a header has shown the request in progress to be of this kind.
	isNext bool
}

func (t *tally) endRequest() {
	t.beforeLast = t.n
	if t.isNext {
		t.n++
	}
	t.isNext = false
}

// sent is a snapshot of a [wire].
type sent struct {
	all           int
	keyed, writes tally
}

// watch returns a context whose requests w counts.
func (w *wire) watch(ctx context.Context) context.Context {
	return httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{WroteHeaderField: w.noteHeader, WroteHeaders: w.noteRequest})
}

func (w *wire) noteHeader(name string, values []string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if slices.Contains(values, w.key) || slices.Contains(values, `"`+w.key+`"`) {
		w.keyed.isNext = true
	}
	if announcesWrite(name, values) {
		w.writes.isNext = true
	}
}

// announcesWrite reports whether a header shows that its request is no GET or HEAD. With HTTP/1.1 the trace
// has no method, but net/http frames a body for each POST, PUT and PATCH, even an empty one.
func announcesWrite(name string, values []string) bool {
	if name == ":method" {
		return !slices.Contains(values, "GET") && !slices.Contains(values, "HEAD")
	}
	return name == "Content-Length" || name == "Transfer-Encoding"
}

func (w *wire) noteRequest() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.all++
	w.keyed.endRequest()
	w.writes.endRequest()
}

func (w *wire) sent() sent {
	w.mu.Lock()
	defer w.mu.Unlock()
	return sent{all: w.all, keyed: w.keyed, writes: w.writes}
}
