package jetstream

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/nats-io/nats.go"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/brokers/headerpack"
)

// encode returns msg in the wire format of the package comment. Other programs read it, so it must not change.
func encode(msg *handler.Message, subject string) (*nats.Msg, error) {
	if err := checkSubject(subject); err != nil {
		return nil, err
	}
	headers := msg.WriteHeaders()
	if len(headers) > headerpack.MaxHeaders {
		return nil, fmt.Errorf("the message has %d headers, limit %d", len(headers), headerpack.MaxHeaders)
	}
	out := &nats.Msg{Subject: subject, Data: msg.Payload, Header: nats.Header{}}
	var packed handler.Headers
	isPacked := map[string]bool{} // the later headers of such a name are packed too, to keep their order
	for _, h := range headers {
		if isPacked[h.Name] || !isPlain(h) {
			packed, isPacked[h.Name] = append(packed, h), true
		} else {
			out.Header.Add(h.Name, string(h.Value))
		}
	}
	if len(packed) > 0 {
		out.Header.Set(headerpack.Name, headerpack.Pack(packed))
	}
	if msg.ID != "" { // without an id, two messages with equal content need not be copies
		out.Header.Set(nats.MsgIdHdr, fmt.Sprintf("semel-%x", sha256.Sum256([]byte(subject+" "+headerpack.Digest(msg.Payload, headers)))))
	}
	return out, nil
}

// isPlain reports whether NATS carries h unchanged. Clients trim values and replace line breaks. They take an empty
// message with the header Status for the server's own. The server obeys the headers that begin with "Nats-", and
// Nats-Rollup can purge a stream.
func isPlain(h handler.Header) bool {
	name, value := strings.ToLower(h.Name), string(h.Value)
	isToken := h.Name != "" && !strings.ContainsFunc(h.Name, func(r rune) bool {
		return r > unicode.MaxASCII || !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune("-_.", r)
	})
	isReserved := strings.HasPrefix(name, "nats-") || h.Name == "Status" || h.Name == headerpack.Name
	isText := h.Value != nil && utf8.ValidString(value) && value == strings.TrimSpace(value) && !strings.ContainsFunc(value, unicode.IsControl)
	return isToken && !isReserved && isText
}

// message converts a received message. The inbox stores its id, key, type and payload or their hashes, and the
// transport and topic of a message without an id. So these rules must not change.
func (c *SourceConfig) message(m *nats.Msg, meta *nats.MsgMetadata) *handler.Message {
	msg := &handler.Message{
		ID:      m.Header.Get(nats.MsgIdHdr),
		Payload: m.Data,
		Headers: decodeHeaders(m.Header),
		Origin: handler.Origin{
			Transport: "nats", Topic: m.Subject, Offset: int64(meta.Sequence.Stream),
			Time: meta.Timestamp.UTC(), Redelivered: meta.NumDelivered > 1,
		},
	}
	if c.FallBackToPosition { // a recreated stream uses the same numbers again, but not the same times
		msg.Origin.Position = fmt.Sprintf("%s/%d/%d", meta.Stream, meta.Sequence.Stream, meta.Timestamp.UnixNano())
	}
	msg.ReadHeaders()
	return msg
}

// decodeHeaders returns the plain headers in the order of their names, and then the packed ones.
func decodeHeaders(header nats.Header) (headers handler.Headers) {
	packed, err := headerpack.Unpack(header.Get(headerpack.Name))
	for _, name := range slices.Sorted(maps.Keys(header)) {
		values := header[name]
		if name == headerpack.Name && err == nil && len(values) > 0 {
			values = values[1:]
		}
		for _, value := range values {
			headers = append(headers, handler.Header{Name: name, Value: []byte(value)})
		}
	}
	return append(headers, packed...)
}
