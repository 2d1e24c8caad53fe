package idempotency

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
)

// response is a complete answer to a request.
type response struct {
	status int
	header http.Header
	body   []byte

	// implicit is set if the handler wrote neither a status nor a body.
	implicit bool

	// replayed is set if an earlier request has stored the response.
	replayed bool
}

// problem returns an answer in the format of RFC 9457.
func problem(status int, detail string) *response {
	header := http.Header{"Content-Type": {"application/problem+json"}}
	if status == http.StatusConflict || status == http.StatusServiceUnavailable {
		header.Set("Retry-After", "1")
	}
	body, _ := json.Marshal(struct { // numbers and strings cannot fail
		Status int    `json:"status"`
		Title  string `json:"title"`
		Detail string `json:"detail"`
	}{status, http.StatusText(status), detail})
	return &response{status: status, header: header, body: append(body, '\n')}
}

// size returns the bytes of the headers and the body.
func (r *response) size() int {
	n := len(r.body)
	for name, values := range r.header {
		n += len(name)
		for _, value := range values {
			n += len(value)
		}
	}
	return n
}

func (r *response) send(w http.ResponseWriter) {
	outer := w.Header()
	for name, values := range r.header {
		if name == "Vary" || name == "Set-Cookie" { // middleware for CORS or sessions has added its own
			values = append(outer[name], values...)
		}
		outer[name] = values
	}
	w.WriteHeader(r.status)
	_, _ = w.Write(r.body) // a client that misses it repeats the request
}

// recorder is the [http.ResponseWriter] of a handler. It buffers the response, which must not reach the
// client before the commit. It follows the rules of net/http.
type recorder struct {
	header http.Header
	limit  int // Config.MaxResponse

	// written is the response so far. Its status is 0 until the handler writes. The first write copies
	// header into it, so later changes of header have no effect.
	written response

	// size counts the bytes of the headers and the body, also those beyond the limit.
	size int
}

// Header implements [http.ResponseWriter].
func (w *recorder) Header() http.Header { return w.header }

// WriteHeader implements [http.ResponseWriter].
func (w *recorder) WriteHeader(status int) {
	if w.written.status != 0 {
		return
	}
	if !isStatus(status) { // net/http would panic after the commit, and for each repeat
		panic(fmt.Sprintf("idempotency: invalid status %d", status))
	}
	if status < http.StatusOK { // a 1xx is not the final status, and a buffered response cannot send it
		return
	}
	w.written.status, w.written.header = status, w.header.Clone()
	for name := range w.written.header {
		if name == "Trailer" || strings.HasPrefix(name, http.TrailerPrefix) {
			delete(w.written.header, name)
		}
	}
	w.size = w.written.size()
}

// Write implements [http.ResponseWriter].
func (w *recorder) Write(p []byte) (int, error) {
	w.WriteHeader(http.StatusOK)
	if len(p) > 0 && (w.written.status == http.StatusNoContent || w.written.status == http.StatusNotModified) {
		return 0, http.ErrBodyNotAllowed
	}
	w.size += len(p)
	if err := w.checkSize(); err != nil {
		return 0, err
	}
	w.written.body = append(w.written.body, p...)
	return len(p), nil
}

// finish returns the response, or an error if it is too large. It checks the size again,
// because a handler may ignore the error of Write.
func (w *recorder) finish() (*response, error) {
	w.written.implicit = w.written.status == 0
	w.WriteHeader(http.StatusOK)
	resp := w.written
	return &resp, w.checkSize()
}

func (w *recorder) checkSize() error {
	if w.size > w.limit {
		return fmt.Errorf("the response has at least %d bytes with its headers, and MaxResponse is %d", w.size, w.limit)
	}
	return nil
}

// isStatus reports whether net/http accepts a status.
func isStatus(status int) bool { return status >= 100 && status <= 999 }

// invitesRepeat reports whether the response asks the client to send the request again later. With a success or
// a redirect, Retry-After is the delay before a different request.
func (r *response) invitesRepeat() bool {
	switch r.status {
	case http.StatusRequestTimeout, http.StatusTooEarly, http.StatusTooManyRequests:
		return true
	}
	return r.status >= http.StatusInternalServerError || r.status >= http.StatusBadRequest && r.header.Get("Retry-After") != ""
}
