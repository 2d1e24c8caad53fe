package handler

import (
	"bytes"
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strings"
)

// A CloudEvent arrives in one of two modes. In binary mode, its attributes are headers, and its data is the
// payload. In structured mode, the payload is one JSON object with both the attributes and the data.

// cloudEvent is the identity of a CloudEvents message in binary mode.
type cloudEvent struct{ id, source, kind, time string }

// readCloudEvent reads the attributes of a CloudEvents message in binary mode:
// "ce_" on Kafka, "cloudEvents_" or "cloudEvents:" on AMQP. It reports false
// unless all four required attributes are present. An id is unique only per
// source, so both form the identity.
func readCloudEvent(h Headers) (cloudEvent, bool) {
	for _, prefix := range [...]string{"ce_", "cloudEvents_", "cloudEvents:"} {
		if h.text(prefix+"specversion") == "" {
			continue
		}
		e := cloudEvent{
			id:     h.text(prefix + "id"),
			source: h.text(prefix + "source"),
			kind:   h.text(prefix + "type"),
			time:   h.text(prefix + "time"),
		}
		if e.id != "" && e.source != "" && e.kind != "" {
			return e, true
		}
	}
	return cloudEvent{}, false
}

// unwrapCloudEvent converts a valid structured event to binary mode, so that both
// modes have one id and one fingerprint. It leaves any other message unchanged.
func (m *Message) unwrapCloudEvent() {
	if mediaType(cmp.Or(m.ContentType, m.Headers.textFold(HeaderContentType))) != "application/cloudevents+json" {
		return
	}
	var e envelope
	if json.Unmarshal(withoutBOM(m.Payload), &e) != nil {
		return
	}
	attributes := e.headers()
	data, contentType, err := e.data()
	if _, ok := readCloudEvent(attributes); !ok || err != nil {
		return
	}
	attributes = append(attributes, Header{Name: HeaderContentType, Value: []byte(contentType)})
	kept := slices.DeleteFunc(slices.Clone(m.Headers), func(h Header) bool {
		name, isAttribute := strings.CutPrefix(h.Name, "ce_")
		return isAttribute && e[name] != nil || strings.EqualFold(h.Name, HeaderContentType)
	})
	arrived := *m
	m.Envelope = &arrived
	m.Payload = data
	m.ContentType = contentType
	m.Headers = slices.Concat(kept, attributes)
	m.readFields()
}

// envelope is a CloudEvent in the JSON event format.
type envelope map[string]json.RawMessage

// text returns an attribute as text, or "" if it is missing, null or not a scalar.
func (e envelope) text(name string) (text string) {
	raw := e[name]
	isScalar := len(raw) > 0 && raw[0] != '{' && raw[0] != '['
	if !isScalar {
		return ""
	}
	if err := json.Unmarshal(raw, &text); err != nil {
		return string(raw) // a number or a boolean
	}
	return text
}

// headers returns the attributes as binary mode has them on Kafka.
func (e envelope) headers() (headers Headers) {
	for _, name := range slices.Sorted(maps.Keys(e)) {
		if name == "data" || name == "data_base64" || name == "datacontenttype" {
			continue
		}
		if value := e.text(name); value != "" {
			headers = append(headers, Header{Name: "ce_" + name, Value: []byte(value)})
		}
	}
	return headers
}

// data returns the payload that the event would have in binary mode. If the content type is not JSON, a
// string loses its quotes and escapes. An event without data gets an empty payload and not nil, which would
// mean a tombstone.
func (e envelope) data() (data []byte, contentType string, err error) {
	contentType = e.text("datacontenttype")
	if e.text("data_base64") != "" {
		err = json.Unmarshal(e["data_base64"], &data)
		return data, cmp.Or(contentType, "application/octet-stream"), err
	}
	contentType = cmp.Or(contentType, "application/json")
	kind := mediaType(contentType)
	isJSON := strings.HasSuffix(kind, "/json") || strings.HasSuffix(kind, "+json")
	data = e["data"]
	if data == nil || !isJSON && bytes.HasPrefix(data, []byte(`"`)) {
		data = []byte(e.text("data"))
	}
	return data, contentType, nil
}

// mediaType returns a content type in lower case and without parameters.
func mediaType(contentType string) string {
	kind, _, _ := strings.Cut(contentType, ";")
	return strings.ToLower(strings.TrimSpace(kind))
}
