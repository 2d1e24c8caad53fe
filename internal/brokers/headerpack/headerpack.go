// Package headerpack lets a transport carry the headers that its broker would change or refuse, and name a
// message for the broker's deduplication. Other programs read these formats, so they must not change.
package headerpack

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"net/url"
	"strings"

	"github.com/semel-go/semel/handler"
)

const (
	// Name is the header or attribute that holds the result of [Pack].
	Name = "semel-headers"

	// MaxHeaders bounds the memory of a received message, in which a single "&" is enough to add a header.
	MaxHeaders = 10_000
)

// Pack returns headers as a URL query, in their order. A nil value has no "=". The result is empty only
// without headers, because some brokers refuse an empty value.
func Pack(headers handler.Headers) string {
	pairs := make([]string, len(headers))
	for i, h := range headers {
		pairs[i] = url.QueryEscape(h.Name)
		if h.Value != nil || h.Name == "" {
			pairs[i] += "=" + url.QueryEscape(string(h.Value))
		}
	}
	return strings.Join(pairs, "&")
}

// Unpack reverses [Pack]. It returns an error if packed is no URL query, or has more than [MaxHeaders].
func Unpack(packed string) (headers handler.Headers, err error) {
	if packed == "" {
		return nil, nil
	}
	if strings.Count(packed, "&") >= MaxHeaders {
		return nil, fmt.Errorf("it has more than %d headers", MaxHeaders)
	}
	for pair := range strings.SplitSeq(packed, "&") {
		name, value, hasValue := strings.Cut(pair, "=")
		name, nameErr := url.QueryUnescape(name)
		value, valueErr := url.QueryUnescape(value)
		if nameErr != nil || valueErr != nil {
			return nil, errors.New("it is not a URL query")
		}
		h := handler.Header{Name: name}
		if hasValue {
			h.Value = []byte(value)
		}
		headers = append(headers, h)
	}
	return headers, nil
}

// Digest returns a hash by which a broker can recognize a repeat of a message, in hexadecimal. It covers the
// payload and the headers, which include the message's id. The other headers count too, because a consumer may
// tell messages apart by one of them, such as a tenant.
func Digest(payload []byte, headers handler.Headers) string {
	hash := sha256.New()
	fmt.Fprintf(hash, "%d:", len(payload))
	hash.Write(payload) // Fprintf would copy the payload first
	for _, h := range headers {
		switch h.Name {
		case "publish-attempt", handler.HeaderTraceparent, handler.HeaderTracestate: // a relay's retry changes these
		default:
			fmt.Fprintf(hash, "%q%q", h.Name, h.Value)
		}
	}
	return hex.EncodeToString(hash.Sum(nil))
}
