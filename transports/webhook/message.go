package webhook

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/semel-go/semel/handler"
)

const (
	// maxHeaderValue bounds each stored header, because headers are unsigned.
	maxHeaderValue = 1 << 10

	// maxContentType is the longest content type that other transports can carry.
	maxContentType = 255
)

// message converts one event of a verified request to a message. signed is the time that the provider has
// signed, or zero.
func (h *Handler) message(c callback, signed time.Time) *handler.Message {
	header, body, e := c.header, c.body, c.event
	msg := &handler.Message{
		ID:         h.id(e.id),
		Type:       e.kind,
		Variant:    e.variant,
		Version:    e.version,
		Source:     h.cfg.Endpoint,
		OccurredAt: e.occurred.UTC(),
		Headers:    c.attributes,
		Payload:    body,
		Origin:     handler.Origin{Transport: "webhook", Topic: h.cfg.Endpoint, Time: signed.UTC()},
	}
	// A provider may change parts of the body when it resends, so copies are compared by Stable.
	// If that stays nil, the whole body is compared.
	if c.stable != nil {
		msg.Stable = c.stable
	} else if part := h.scheme.stable(body); len(part) != len(body) {
		msg.Stable = part
	}

	if e.key != "" {
		msg.Key = []byte(e.key)
	}
	msg.ContentType = cmp.Or(c.contentType, header.Get("Content-Type"))
	if len(msg.ContentType) > maxContentType {
		msg.ContentType, _, _ = strings.Cut(msg.ContentType[:maxContentType], ";")
	}
	for _, name := range h.kept {
		if lines := header[name.canonical]; len(lines) > 0 && h.mayKeep(lines[0]) {
			msg.Headers = append(msg.Headers, handler.Header{Name: name.lower, Value: []byte(lines[0])})
		}
	}
	if e.versionZero { // a Version of 0 also means "no version", so a header states the real 0
		msg.Headers = append(msg.Headers, handler.Header{Name: handler.HeaderVersion, Value: []byte("0")})
	}

	if h.cfg.Key != nil {
		msg.Key = h.cfg.Key(msg)
	} else if e.keyLacksAccount {
		h.warnedOfAccount.Do(h.logKeyLacksAccount)
	}
	if c.envelope != nil { // c is an unwrapped CloudEvent, and an inbox may need the form in which it arrived
		msg.Envelope = h.message(*c.envelope, signed)
	}
	return msg
}

// mayKeep reports whether a header's value may be stored with the message. It must be short, and hold
// no secret token of the endpoint's URL, because a proxy may copy that URL into a header.
func (h *Handler) mayKeep(value string) bool {
	holds := func(token string) bool { return strings.Contains(value, token) }
	return len(value) <= maxHeaderValue && !slices.ContainsFunc(h.traits.tokens, holds)
}

// id prefixes the provider's id with the endpoint's name. A blank id gets no
// prefix, or all messages without an id would be copies of each other.
func (h *Handler) id(provider string) string {
	if strings.TrimSpace(provider) == "" {
		return provider
	}
	return h.cfg.Endpoint + ":" + provider
}
