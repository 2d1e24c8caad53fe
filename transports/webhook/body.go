package webhook

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"time"
)

// read returns the raw body. Its second result is [pending] if the request may continue, and otherwise the
// reason to reject it. room is the request's share of the [memory] that bounds all bodies together.
func (h *Handler) read(ctx context.Context, w http.ResponseWriter, r *http.Request, room *room) ([]byte, disposition) {
	// Set the deadline first: net/http drains the body even of a rejected request,
	// and would wait for a slow sender. The server clears the deadline after the
	// last byte.
	h.setReadDeadline(w, r)
	if end := h.admit(r); end != pending {
		return nil, end
	}
	body, err := h.readWithin(ctx, w, r, room)
	var over *http.MaxBytesError
	switch {
	case errors.As(err, &over):
		return nil, tooLarge
	case errors.Is(err, errNoRoom), errors.Is(err, os.ErrDeadlineExceeded) && room.whole > 0:
		// If room.whole is set, the request has queued for memory, so a timeout is not blamed on the sender.
		// The event's id and type, which notStored would log, are not known yet.
		return nil, h.notStored(ctx, "", "", fmt.Errorf("read the body: %w", errNoRoom))
	case errors.Is(err, os.ErrDeadlineExceeded):
		return nil, slow
	case err != nil:
		return nil, unreadable
	}
	return body, pending
}

// readWithin reads the body into a buffer. Before it doubles that buffer, it reserves the new size in room.
// If the memory for that step is not free, it waits until it can reserve enough for the whole body.
func (h *Handler) readWithin(ctx context.Context, w http.ResponseWriter, r *http.Request, room *room) ([]byte, error) {
	began, from := time.Now(), http.MaxBytesReader(w, r.Body, h.cfg.MaxBody)
	// whole is the largest buffer that the body can need. One byte more lets the last read find the end.
	whole := h.cfg.MaxBody + 1
	if r.ContentLength > 0 {
		whole = r.ContentLength + 1
	}
	body := make([]byte, 0, min(whole, freeBytes)) // this small first buffer needs no reservation
	for {
		n, err := from.Read(body[len(body):cap(body)])
		body = body[:len(body)+n]
		switch {
		case errors.Is(err, io.EOF):
			return body, nil
		case err != nil:
			return nil, err
		case len(body) < cap(body):
			continue
		case int64(len(body)) >= whole: // longer than declared, so a middleware has replaced the body
			whole = h.cfg.MaxBody + 1
		}
		size := min(2*int64(len(body))+1, whole)
		if !room.grow(size) {
			if room.whole > 0 { // requests that waited a second time could wait for each other's memory
				return nil, errNoRoom
			}
			if err := awaitRoom(ctx, w, room, whole, h.cfg.ReadTimeout-time.Since(began)); err != nil {
				return nil, err
			}
		}
		body = append(make([]byte, 0, size), body...)
	}
}

// awaitRoom waits for size bytes of memory, or until ctx ends. left is the unused part of ReadTimeout.
// The wait is not the sender's fault, so the sender gets that time afterwards, up to the deadline of ctx.
func awaitRoom(ctx context.Context, w http.ResponseWriter, room *room, size int64, left time.Duration) error {
	deadline, _ := ctx.Deadline()
	connection := http.NewResponseController(w)
	// Extend the read deadline before the wait, because HTTP/2 cannot extend a deadline that has passed.
	_ = connection.SetReadDeadline(deadline)
	err := room.awaitWhole(ctx, size)
	if left < time.Until(deadline) {
		_ = connection.SetReadDeadline(time.Now().Add(left))
	}
	return err
}

// setReadDeadline applies [Config.ReadTimeout]. That fails if a middleware's writer hides the connection.
// setReadDeadline then warns, unless the server has a ReadTimeout of its own, or there is no server, as in
// a test.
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
