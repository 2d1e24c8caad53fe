package handler

import (
	"cmp"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"
)

// Names of the headers that Semel writes and reads.
const (
	HeaderID              = "message-id"
	HeaderType            = "message-type"
	HeaderKey             = "message-key"
	HeaderVersion         = "message-version"
	HeaderCorrelationID   = "correlation-id"
	HeaderCausationID     = "causation-id"
	HeaderSource          = "source"
	HeaderContentType     = "content-type"
	HeaderContentEncoding = "content-encoding"
	HeaderOccurredAt      = "occurred-at"
	HeaderTraceparent     = "traceparent"
	HeaderTracestate      = "tracestate"
)

// headerDebeziumID is where Debezium's outbox event router, and Wolverine, put
// the message id.
const headerDebeziumID = "id"

// ReadHeaders fills the empty fields of m from its headers. A source calls it
// once, after setting the fields that its transport carries outside the headers
// (a record key, AMQP properties).
//
// The id is the first of these that is present:
//
//   - The message-id header.
//   - The id that the source has already set.
//   - A CloudEvents id in binary mode (source, one space, id).
//   - Debezium's header id. If a producer uses that name for something else, set the
//     inbox's Config.ID.
//
// Of a repeated header, the first value that is not empty counts.
// An unreadable header leaves its field empty and never fails the message.
//
// If none of these gives an id and m is a CloudEvent in structured mode
// (application/cloudevents+json), m is converted to binary mode. Its data becomes
// the payload, and its attributes become ce_ headers. See [Message.Envelope].
//
// The version is decimal text or a big-endian integer of up to 8 bytes.
//
// A version may also be an AMQP integer. Bytes that look like text are not read as a binary number.
// So do not send a timestamp as 4 bytes, which can look like text by chance.
//
// # CloudEvents
//
// Binary mode needs the headers ce_specversion, ce_type, ce_source and ce_id. Their prefix may also
// be "cloudEvents_" or "cloudEvents:".
//
// A handler gets the whole envelope of a structured event if that is a batch, or is not JSON. It
// also does if the id comes from elsewhere: a header, a property, a webhook preset, or the inbox's
// Config.ID or BadIDPosition.
//
// Spring Cloud Function can write the prefix "ce-" to a broker. ReadHeaders ignores such headers.
// But if a message has no other id, a consumer reads its id, type, source and time from them, also
// in Process. The consumer ignores them too if it has Config.ID or BadIDPosition, or if the id in those
// headers is unusable or is repeated with differing values.
//
// On Kafka, the consumer also looks for a processed id and for calls under the position of an event
// with "ce-" headers, because an old release may have handled the event without reading them. That
// costs three more round trips, also in a batch, so prefer "ce_".
//
// # Repeated id headers
//
// A stream processor may copy the headers of its input, and append its own. Two lines of an order
// then both have ce_id=order-1, followed by line-1 or line-2.
//
// The first value is the id. A later message with that id is a duplicate only if the other values match
// too. Otherwise it becomes an ambiguous_id dead letter. To choose the last value, set the inbox's
// Config.ID to IDFromHeaders("ce_source", "ce_id") of examples/manual/frameworks.go, and replay
// those dead letters. Read "Deriving your own id" in docs/guides/consuming.md before that change.
//
// # Spring Kafka
//
// Spring Kafka can write header values in JSON quotes, and then adds the spring_json_header_types
// header. For such a message, a consumer removes the quotes from type, version,
// time, source, content type, correlation id and causation id.
//
// Only handlers and prepare functions see the result. The type keeps its quotes in Config.ID,
// Config.Key, Config.Fingerprint, logs, stored messages and dead letters. The id, the key and the headers keep
// them everywhere.
func (m *Message) ReadHeaders() {
	m.readFields()
	if m.ID == "" {
		m.unwrapCloudEvent()
	}
}

func (m *Message) readFields() {
	h := m.Headers
	if len(h) == 0 {
		return
	}
	event, isEvent := readCloudEvent(h)

	if id := h.text(HeaderID); id != "" {
		m.ID = id
	}
	if m.ID == "" && isEvent {
		m.ID = event.source + " " + event.id
	}
	if m.ID == "" {
		m.ID = h.text(headerDebeziumID)
	}
	m.Type = cmp.Or(m.Type, h.text(HeaderType), event.kind)
	m.CorrelationID = cmp.Or(m.CorrelationID, h.text(HeaderCorrelationID))
	m.CausationID = cmp.Or(m.CausationID, h.text(HeaderCausationID))
	m.Source = cmp.Or(m.Source, h.text(HeaderSource), event.source)
	m.ContentType = cmp.Or(m.ContentType, h.text(HeaderContentType))
	if len(m.Key) == 0 {
		if key, ok := h.First(HeaderKey); ok && len(key) > 0 {
			m.Key = key
		}
	}
	if m.Version == 0 {
		m.Version = number(h.text(HeaderVersion))
	}
	if m.OccurredAt.IsZero() {
		m.OccurredAt = firstTime(h.text(HeaderOccurredAt), event.time)
	}
}

// WriteHeaders returns the headers that a publisher sends for m: m.Headers and
// one header for each field that is set. A field replaces existing headers of
// the same name. Headers that an inbox has added are left out: see [Header.Tag].
func (m *Message) WriteHeaders() Headers {
	fields := [...]struct{ name, value string }{
		{HeaderID, m.ID},
		{HeaderType, m.Type},
		{HeaderKey, string(m.Key)},
		{HeaderVersion, versionText(m.Version)},
		{HeaderCorrelationID, m.CorrelationID},
		{HeaderCausationID, m.CausationID},
		{HeaderSource, m.Source},
		{HeaderContentType, m.ContentType},
		{HeaderOccurredAt, timeText(m.OccurredAt)},
	}
	set, size := 0, 0
	for _, f := range fields {
		if f.value != "" {
			set, size = set+1, size+len(f.value)
		}
	}
	out := make(Headers, 0, len(m.Headers)+set)
	for _, h := range m.Headers {
		replaced := false
		for _, f := range fields {
			replaced = replaced || (f.name == h.Name && f.value != "")
		}
		if !replaced && h.Tag != addedTag {
			out = append(out, h)
		}
	}
	values := make([]byte, size) // one allocation for all
	for _, f := range fields {
		if n := copy(values, f.value); n > 0 {
			out, values = append(out, Header{Name: f.name, Value: values[:n:n]}), values[n:]
		}
	}
	return out
}

// number reads a header as decimal text, or as a big-endian integer of up to
// 8 bytes. It returns 0 for other text: as bytes, "v1.2" would be a huge version.
func number(value string) int64 {
	if value == "" {
		return 0
	}
	if n, err := strconv.ParseInt(value, 10, 64); err == nil {
		return n
	}
	if isText(value) || len(value) > 8 {
		return 0
	}
	n := int64(int8(value[0]))
	for i := 1; i < len(value); i++ {
		n = n<<8 | int64(value[i])
	}
	if n < 0 && len(value)%4 != 0 { // only int32 and int64 are known to be signed
		return 0
	}
	return n
}

// isText reports whether a header looks like text. Many int32 values consist of printable
// bytes, so four bytes must look like a word or a version.
func isText(value string) bool {
	only := func(text, set string) bool { return text != "" && strings.Trim(text, set) == "" }
	text := strings.TrimRight(value, "\r\n")
	switch {
	case only(strings.TrimRight(text, "\t\x00"), "0123456789"):
		return true
	case len(value) == 4:
		ordinaryCase := value == strings.ToUpper(value) || value[1:] == strings.ToLower(value[1:])
		return ordinaryCase && only(strings.ToLower(text), `abcdefghijklmnopqrstuvwxyz0123456789 .,_+-/"'`)
	}
	return text != "" && utf8.ValidString(text) && !strings.ContainsFunc(text, unicode.IsControl)
}

func firstTime(texts ...string) time.Time {
	for _, text := range texts {
		if text == "" { // the error of Parse would allocate
			continue
		}
		if t, err := time.Parse(time.RFC3339Nano, text); err == nil {
			return t
		}
	}
	return time.Time{}
}

func versionText(v int64) string {
	if v == 0 {
		return ""
	}
	return strconv.FormatInt(v, 10)
}

func timeText(t time.Time) string {
	t = t.UTC()
	if t.IsZero() || t.Year() < 0 || t.Year() > 9999 { // RFC 3339 has no other years
		return ""
	}
	return t.Format(time.RFC3339Nano)
}
