package webhook

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/semel-go/semel/handler"
)

const (
	// maxHeaderValue bounds each stored header. Headers are unsigned, so an attacker who replays a request
	// can make them as long as the server allows.
	maxHeaderValue = 1 << 10

	// maxContentType is the longest content type that other transports can carry.
	maxContentType = 255
)

// message converts c, one event of a verified request with its headers and payload, to a message. signed is
// the time that the provider has signed, or zero. For a fetched event, it is the event's own time.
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
	// If that stays nil, the whole body is compared. The scheme's stable only removes the changing parts, so a
	// result of the same length is the whole body.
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
	} else if e.keyLacksAccount { // the preset Stripe has read an event that needs StripeConnect
		h.warnedOfAccount.Do(h.logKeyLacksAccount)
	}

	// If c was unwrapped from a CloudEvent, the message also carries the form in which it arrived. An inbox that
	// takes no id from the event, because inbox.Config.ID is set, handles that form instead.
	if c.envelope != nil {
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
