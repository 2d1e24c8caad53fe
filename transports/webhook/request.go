package webhook

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/semel-go/semel/handler"
)

// This file builds the HTTP request with which a [Publisher] sends a message.

// reservedHeaders belong to the connection or the publisher, so a message
// cannot set them.
var reservedHeaders = [...]string{
	"host", "content-length", "transfer-encoding", "connection", "keep-alive", "proxy-connection", "proxy-authenticate",
	"te", "trailer", "upgrade", "expect", "accept-encoding", "user-agent",
	"idempotency-key", "x-idempotency-key", "webhook-id", "webhook-timestamp", "webhook-signature", "svix-id", "svix-timestamp", "svix-signature",
}

// verbatimHeaders have their own HTTP encoding and are not percent-encoded.
var verbatimHeaders = [...]string{handler.HeaderTraceparent, handler.HeaderTracestate, "baggage"}

// singleHeaders may occur only once in a request.
var singleHeaders = [...]string{
	handler.HeaderID, handler.HeaderType, handler.HeaderKey, handler.HeaderVersion, handler.HeaderCorrelationID,
	handler.HeaderCausationID, handler.HeaderSource, handler.HeaderOccurredAt, handler.HeaderTraceparent,
}

// request builds the unsigned request. It sets GetBody, so that the transport
// can retry a request that was certainly not written.
func (p *Publisher) request(msg *handler.Message) (*http.Request, error) {
	if err := checkID(msg.ID); err != nil {
		return nil, err
	}
	h := headersOf(msg)
	id := percentEncoded(msg.ID, '.') // also encode dots, which separate the signed parts
	h.Set(standardID, id)
	h.Set("User-Agent", "semel")
	key := id
	if p.cfg.IdempotencyKey != nil {
		key = p.cfg.IdempotencyKey(msg)
		if err := checkKey(key); err != nil {
			return nil, err
		}
	}
	if key != "" {
		h.Set("Idempotency-Key", quoteKey(key))
	}
	r := &http.Request{Method: http.MethodPost, URL: p.to.url, Host: p.to.url.Host, Header: h, Body: http.NoBody}
	if p.to.user != nil {
		password, _ := p.to.user.Password()
		r.SetBasicAuth(p.to.user.Username(), password)
	}
	if len(msg.Payload) > 0 {
		r.ContentLength = int64(len(msg.Payload))
		r.GetBody = func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(msg.Payload)), nil }
		r.Body, _ = r.GetBody()
	}
	return r, nil
}

// headersOf converts the fields and headers of a message to valid HTTP headers. It leaves out invalid names,
// reserved headers and credentials. It percent-encodes all values except the content type and those of
// verbatimHeaders. Those are left out if they would need encoding.
func headersOf(msg *handler.Message) http.Header {
	h := make(http.Header)
	for _, header := range msg.WriteHeaders() {
		name, value := strings.ToLower(header.Name), string(header.Value)
		switch {
		case !isToken(name), slices.Contains(reservedHeaders[:], name), slices.Contains(neverKept[:], name):
			continue
		case name == handler.HeaderContentEncoding && strings.EqualFold(value, "utf-8"):
			continue // AMQP clients put the character set there, which is not an HTTP content coding
		case name == handler.HeaderContentType:
			if isPlain(value) && value != "" {
				h.Set(name, value)
			}
			continue
		case !slices.Contains(verbatimHeaders[:], name):
			value = percentEncoded(value)
		case !isPlain(value):
			continue
		}
		if slices.Contains(singleHeaders[:], name) {
			h.Set(name, value) // WriteHeaders puts the message's fields last, so they replace its headers
		} else {
			h.Add(name, value)
		}
	}
	if h.Get(handler.HeaderContentType) == "" && len(msg.Payload) > 0 {
		h.Set(handler.HeaderContentType, typeOf(msg.Payload))
	}
	return h
}

// typeOf returns the default content type of a payload.
func typeOf(payload []byte) string {
	if json.Valid(payload) {
		return "application/json"
	}
	return "application/octet-stream"
}

// percentEncoded encodes text as CloudEvents does in HTTP headers. It escapes
// space, quote, percent sign, bytes outside printable ASCII, and the bytes in
// more.
func percentEncoded(text string, more ...byte) string {
	encode := func(c byte) bool {
		return c <= ' ' || c > '~' || c == '"' || c == '%' || slices.Contains(more, c)
	}
	n := 0
	for i := range len(text) {
		if encode(text[i]) {
			n++
		}
	}
	if n == 0 {
		return text
	}
	const digits = "0123456789ABCDEF"
	out := make([]byte, 0, len(text)+2*n)
	for i := range len(text) {
		if c := text[i]; encode(c) {
			out = append(out, '%', digits[c>>4], digits[c&15])
		} else {
			out = append(out, c)
		}
	}
	return string(out)
}

// checkID rejects an invalid message id. It has the same rules as dedup.CheckID.
func checkID(id string) error {
	switch {
	case strings.TrimSpace(id) == "":
		return errors.New("its id is empty")
	case len(id) > 255:
		return fmt.Errorf("its id has %d bytes, at most 255 are allowed", len(id))
	case !utf8.ValidString(id), strings.Contains(id, "\x00"):
		return errors.New("its id must be UTF-8 without NUL")
	}
	return nil
}

// checkKey validates a result of [PublisherConfig.IdempotencyKey]. Its errors never quote the key, which may
// derive from the payload.
func checkKey(key string) error {
	if len(key) > 255 {
		return fmt.Errorf("its Idempotency-Key has %d bytes, at most 255 are allowed", len(key))
	}
	for i := range len(key) {
		if key[i] < ' ' || key[i] > '~' {
			return errors.New("its Idempotency-Key must be printable ASCII")
		}
	}
	return nil
}

// quoteKey quotes key only if it contains a delimiter. Most servers expect a
// bare key.
func quoteKey(key string) string {
	if !strings.ContainsAny(key, " \",;") {
		return key
	}
	return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(key) + `"`
}

// isToken reports whether name can be the name of a header.
func isToken(name string) bool {
	for i := range len(name) {
		switch c := name[i]; {
		case c >= 'a' && c <= 'z', c >= 'A' && c <= 'Z', c >= '0' && c <= '9', strings.IndexByte("!#$%&'*+-.^_`|~", c) >= 0:
		default:
			return false
		}
	}
	return name != ""
}

// isPlain reports whether value is a valid header value without encoding.
func isPlain(value string) bool {
	for i := range len(value) {
		if c := value[i]; c < ' ' || c > '~' {
			return false
		}
	}
	return strings.TrimSpace(value) == value
}
