package sqs

import (
	"bytes"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/sqs/types"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/brokers/headerpack"
)

// The package comment describes the wire format. Other programs read it, so it must not change.
const (
	attributeBody    = "semel-body"
	attributeHeaders = headerpack.Name

	bodyBase64 = "base64"
	bodyEmpty  = "empty"
	bodyNull   = "null"

	groupOfHashedKey = "semel-key-"
	groupWithoutKey  = "semel-none-"
)

// These are SQS's rules for the name of an attribute and for a message group. reservedName also has the
// names of Semel's own two attributes.
var (
	validName    = regexp.MustCompile(`^[\w-]+(\.[\w-]+)*$`)
	reservedName = regexp.MustCompile(`(?i)^(aws\.|amazon\.|semel-body$|semel-headers$)`)
	validGroup   = regexp.MustCompile(`^[!-~]{1,128}$`)
)

// encode returns msg as an entry of a batch, and the size that SQS counts for it.
func encode(msg *handler.Message, fifo bool) (entry types.SendMessageBatchRequestEntry, size int, err error) {
	headers := msg.WriteHeaders()
	if len(headers) > headerpack.MaxHeaders {
		return entry, 0, fmt.Errorf("the message has %d headers, limit %d", len(headers), headerpack.MaxHeaders)
	}
	body, encoding := encodeBody(msg.Payload)
	entry.MessageBody, size = &body, len(body)
	entry.MessageAttributes = map[string]types.MessageAttributeValue{}
	for name, value := range encodeHeaders(headers, encoding) {
		entry.MessageAttributes[name] = types.MessageAttributeValue{DataType: aws.String("String"), StringValue: aws.String(value)}
		size += len(name) + len("String") + len(value)
	}
	if size > maxBytes {
		return entry, 0, fmt.Errorf("%w: %d bytes with its encoding and headers, but SQS takes %d", handler.ErrPayloadTooLarge, size, maxBytes)
	}
	if fifo {
		id := deduplicationID(msg, headers)
		entry.MessageDeduplicationId, entry.MessageGroupId = &id, aws.String(groupID(keyOf(headers, ""), id))
	}
	return entry, size, nil
}

func encodeBody(payload []byte) (body, encoding string) {
	switch {
	case payload == nil:
		return "-", bodyNull
	case len(payload) == 0:
		return "-", bodyEmpty
	case isText(payload):
		return string(payload), ""
	}
	return base64.StdEncoding.EncodeToString(payload), bodyBase64
}

// isText reports whether value is not blank, and has only the characters of XML, as SQS requires.
func isText(value []byte) bool {
	forbidden := func(r rune) bool { return r < ' ' && !strings.ContainsRune("\t\n\r", r) || r == 0xFFFE || r == 0xFFFF }
	return len(bytes.TrimSpace(value)) > 0 && utf8.Valid(value) && !bytes.ContainsFunc(value, forbidden)
}

// encodeHeaders returns all attributes of a message. A header that cannot have an attribute of its own is
// packed into the attribute semel-headers. encodeHeaders sorts headers in place, by [rank].
func encodeHeaders(headers handler.Headers, bodyEncoding string) map[string]string {
	attributes := map[string]string{}
	if bodyEncoding != "" {
		attributes[attributeBody] = bodyEncoding
	}
	slices.SortStableFunc(headers, func(a, b handler.Header) int { return rank(a) - rank(b) })
	var packed handler.Headers
	seen := map[string]bool{}
	for i, h := range headers {
		free := maxAttributes - len(attributes)
		if len(packed) > 0 || i < len(headers)-1 {
			free-- // keep an attribute for semel-headers, which is needed already or may be for a later header
		}
		if free > 0 && !seen[h.Name] && fitsAttribute(h) {
			attributes[h.Name] = string(h.Value)
		} else {
			packed = append(packed, h)
		}
		seen[h.Name] = true
	}
	if len(packed) > 0 {
		attributes[attributeHeaders] = headerpack.Pack(packed)
	}
	return attributes
}

// rank is lower for the headers that a reader without Semel needs most.
func rank(h handler.Header) int {
	switch h.Name {
	case handler.HeaderID, handler.HeaderType, handler.HeaderKey,
		handler.HeaderContentType, handler.HeaderContentEncoding, handler.HeaderTraceparent:
		return 0
	}
	return 1
}

func fitsAttribute(h handler.Header) bool {
	return len(h.Name) <= 256 && validName.MatchString(h.Name) && !reservedName.MatchString(h.Name) && isText(h.Value)
}

// deduplicationID returns the id by which a FIFO queue recognizes and drops a repeat of msg.
func deduplicationID(msg *handler.Message, headers handler.Headers) string {
	if msg.ID == "" { // without an id, two messages with equal content need not be copies
		return rand.Text()
	}
	return headerpack.Digest(msg.Payload, headers)
}

// groupID returns the message group for a key. A key that SQS would refuse is hashed. A message without a key
// needs no order, so it gets a group of its own.
func groupID(key []byte, deduplicationID string) string {
	switch {
	case len(key) == 0:
		return groupWithoutKey + deduplicationID
	case validGroup.Match(key):
		return string(key)
	}
	return fmt.Sprintf("%s%x", groupOfHashedKey, sha256.Sum256(key))
}

// decode undoes the encoding of the payload and the headers. After an error, msg is unchanged.
func decode(msg *handler.Message) error {
	encoding, _ := msg.Headers.First(attributeBody)
	payload, err := decodeBody(msg.Payload, string(encoding))
	if err != nil {
		return fmt.Errorf("read %s: %w", attributeBody, err)
	}
	packed, _ := msg.Headers.First(attributeHeaders)
	further, err := headerpack.Unpack(string(packed))
	if err != nil {
		return fmt.Errorf("read %s: %w", attributeHeaders, err)
	}
	plain := slices.DeleteFunc(msg.Headers, func(h handler.Header) bool { return h.Name == attributeBody || h.Name == attributeHeaders })
	msg.Payload, msg.Headers = payload, append(plain, further...)
	return nil
}

func decodeBody(body []byte, encoding string) ([]byte, error) {
	switch {
	case encoding == "":
		return body, nil
	case encoding == bodyBase64:
		return base64.StdEncoding.DecodeString(string(body))
	case encoding == bodyEmpty && string(body) == "-":
		return []byte{}, nil
	case encoding == bodyNull && string(body) == "-":
		return nil, nil
	}
	return nil, errors.New("the encoding is unknown, or does not fit the body")
}
