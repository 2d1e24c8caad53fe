package webhook

import (
	"cmp"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/brokers/producers"
)

// A CloudEvent arrives over HTTP in one of two modes. In binary mode, its attributes are Ce-* headers, and the
// body is its data. In structured mode, the body is a JSON envelope with both attributes and data.

// cloudEventsJSON is the content type of structured mode.
const cloudEventsJSON = "application/cloudevents+json"

// readCloudEvent takes id, type and time from the headers of binary mode, if all
// required attributes are present.
func (e *event) readCloudEvent(h http.Header) {
	attribute := func(name string) string {
		value := h.Get("Ce-" + name)
		if decoded, err := url.PathUnescape(value); err == nil {
			return decoded
		}
		return value
	}
	id, source, kind := attribute("id"), attribute("source"), attribute("type")
	complete := id != "" && source != "" && kind != "" && attribute("specversion") != ""
	structured := isType(h.Get("Content-Type"), cloudEventsJSON)
	if !complete || structured {
		return
	}

	// The id of a CloudEvent is unique only within its source, so the message's id has both.
	e.id, e.kind = source+" "+id, cmp.Or(e.kind, kind)
	if e.occurred.IsZero() {
		e.occurred = producers.ParseTime(attribute("time"))
	}
}

// callback is one event that the preset has found in a verified request, with its headers and its payload.
// [Handler.message] converts it to a message.
type callback struct {
	header http.Header
	body   []byte
	event  event

	// attributes holds the attributes of a structured CloudEvent. They come from
	// the signed body.
	attributes handler.Headers

	// stable and contentType, if set, replace the defaults. See [Event].
	stable      []byte
	contentType string

	// envelope is the callback as it arrived, if it was unwrapped.
	envelope *callback
}

// unwrap converts a structured CloudEvent to binary mode, if the preset found no id
// in it. The preset then reads both modes alike. Other callbacks return unchanged.
func (h *Handler) unwrap(c callback) callback {
	if c.event.id != "" {
		return c
	}

	// ReadHeaders recognises a structured CloudEvent. It then sets Envelope, makes the event's data the
	// payload, and turns the attributes into ce_* headers.
	m := handler.Message{ContentType: c.header.Get("Content-Type"), Payload: c.body}
	m.ReadHeaders()
	if m.Envelope == nil {
		return c
	}

	arrived := c
	c.envelope = &arrived
	c.header, c.body = c.header.Clone(), wholePayload(m.Payload)
	c.header.Set("Content-Type", m.ContentType)
	for _, attribute := range m.Headers {
		if name, ok := strings.CutPrefix(attribute.Name, "ce_"); ok {
			c.header.Set("Ce-"+name, percentEncoded(string(attribute.Value)))

			// The attributes also become headers of the message. Left out are the version of the format, and the
			// three attributes for which a message has fields.
			if !slices.Contains([]string{"specversion", "id", "type", "time"}, name) {
				c.attributes = append(c.attributes, attribute)
			}
		}
	}

	c.event = h.scheme.read(c.header, c.body)
	if c.event.id == "" {
		c.event.readCloudEvent(c.header)
	}
	return c
}
