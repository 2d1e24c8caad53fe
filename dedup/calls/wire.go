package calls

import (
	"io"
	"maps"
	"slices"
	"strings"
	"sync"
)

// wire reads the headers that any client of net/http writes for a user's function. net/http and provider SDKs
// resend a request after a lost answer, and return only the last error. It is safe for concurrent use.
type wire struct {
	// key is the call's idempotency key, or empty for a question to the provider.
	key string

	mu   sync.Mutex // guards the fields below
	seen wireCounts

	// These describe the request whose headers are being written.
	isKeyed, isWrite, isHTTP1 bool

	// refused is the connection of a request that must not be sent, or nil.
	refused io.Closer
}

type wireCounts struct {
	// all counts the requests, and keyed those in which a header's whole value is the key.
	all, keyed int

	// writes counts the requests that look like a write, and mentions the headers that have the key anywhere
	// in their value.
	writes, mentions int

	// awaitsAnswer reports that no answer has begun since the latest write, and readAwaitsAnswer the same of
	// the latest other request.
	awaitsAnswer, readAwaitsAnswer bool

	// connecting reports that the latest request has asked for a connection, and has written nothing.
	connecting bool

	// followsKeyed reports that a further request has followed a keyed one.
	followsKeyed bool
}

// lacksKey reports whether requests were written, and no header of theirs had the key.
func (c wireCounts) lacksKey() bool { return c.all > 0 && c.mentions == 0 }

func (w *wire) hasSentKey() bool { return w.counts().mentions > 0 }

func (w *wire) findsKeyIn(header map[string][]string) bool {
	return slices.ContainsFunc(slices.Concat(slices.Collect(maps.Values(header))...), w.hasKey)
}

func (w *wire) hasKey(value string) bool { return w.key != "" && strings.Contains(value, w.key) }

func (w *wire) noteConnecting() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.seen.connecting = true
}

// refuse closes conn before a request of HTTP/1.1 is sent over it. A connection of HTTP/2 stays open,
// because other requests share it, and its client checks the context before it writes.
func (w *wire) refuse(conn io.Closer) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.refused = conn
}

func (w *wire) noteHeader(name string, values []string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if name == "Host" { // the first header of HTTP/1.1; HTTP/2 has :authority instead
		w.isHTTP1 = true
		if w.refused != nil {
			_ = w.refused.Close()
		}
	}
	w.seen.connecting = false
	if announcesWrite(name, values) {
		w.isWrite, w.seen.awaitsAnswer = true, true
	}
	for _, value := range values {
		if w.hasKey(value) {
			w.seen.mentions++
			w.isKeyed = w.isKeyed || value == w.key || value == `"`+w.key+`"`
		}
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

// endRequest counts the request whose headers are complete, and describes it.
func (w *wire) endRequest() (isWrite, isHTTP1 bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.seen.all++
	w.seen.followsKeyed = w.seen.keyed > 0
	if w.isKeyed {
		w.seen.keyed++
	}
	isWrite, isHTTP1 = w.isWrite, w.isHTTP1
	if isWrite {
		w.seen.writes++
	} else {
		w.seen.readAwaitsAnswer = true
	}
	w.isKeyed, w.isWrite, w.isHTTP1 = false, false, false
	return isWrite, isHTTP1
}

func (w *wire) noteAnswer() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.seen.awaitsAnswer, w.seen.readAwaitsAnswer = false, false
}

// forget takes the requests of own out of the counts. They have ended without an effect.
func (w *wire) forget(own wireCounts) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.seen.all -= own.all
	w.seen.keyed -= own.keyed
	w.seen.mentions -= own.mentions
	w.seen.awaitsAnswer, w.seen.readAwaitsAnswer = false, false
}

func (w *wire) counts() wireCounts {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.seen
}
