package webhook

import (
	"bytes"
	"errors"
	"net/http"
	"os"
	"strings"
	"time"
)

// read returns the raw body, or the reason to reject the request.
func (h *Handler) read(w http.ResponseWriter, r *http.Request) ([]byte, disposition) {
	// Set the deadline first: net/http drains the body even of a rejected request,
	// and would wait for a slow sender. The server clears the deadline after the
	// last byte.
	h.setReadDeadline(w, r)
	if end := h.admit(r); end != pending {
		return nil, end
	}
	var body bytes.Buffer
	body.Grow(int(min(max(r.ContentLength, 0), maxPrealloc)) + bytes.MinRead)
	_, err := body.ReadFrom(http.MaxBytesReader(w, r.Body, h.cfg.MaxBody))
	var over *http.MaxBytesError
	switch {
	case errors.As(err, &over):
		return nil, tooLarge
	case errors.Is(err, os.ErrDeadlineExceeded):
		return nil, slow
	case err != nil:
		return nil, unreadable
	}
	return body.Bytes(), pending
}

// setReadDeadline applies [Config.ReadTimeout]. A middleware's writer can hide the connection.
// It then warns, unless the server has a limit of its own, or there is no server, as in a test.
func (h *Handler) setReadDeadline(w http.ResponseWriter, r *http.Request) {
	err := http.NewResponseController(w).SetReadDeadline(time.Now().Add(h.cfg.ReadTimeout))
	if !errors.Is(err, http.ErrNotSupported) {
		return
	}
	server, ok := r.Context().Value(http.ServerContextKey).(*http.Server)
	if ok && server.ReadTimeout <= 0 {
		h.warnedOfDeadline.Do(h.logReadTimeoutOff)
	}
}

// maxPrealloc limits the memory reserved for an untrusted Content-Length.
const maxPrealloc = 64 << 10

// admit checks the method and the headers before the body is read.
func (h *Handler) admit(r *http.Request) disposition {
	if r.Method != http.MethodPost {
		return wrongMethod
	}
	for _, encoding := range r.Header["Content-Encoding"] {
		if encoding != "" && !strings.EqualFold(encoding, "identity") {
			return encoded
		}
	}
	kind := r.Header.Get("Content-Type")
	accepted := false
	for _, t := range h.traits.types {
		accepted = accepted || isType(kind, t)
	}
	switch {
	case !accepted:
		return wrongType
	case r.ContentLength > h.cfg.MaxBody:
		return tooLarge
	}
	return pending
}

// isType reports whether a content type, without its parameters, is want.
func isType(contentType, want string) bool {
	kind, _, _ := strings.Cut(contentType, ";")
	return strings.EqualFold(strings.TrimSpace(kind), want)
}
