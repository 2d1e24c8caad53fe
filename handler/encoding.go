package handler

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"
)

func withoutBOM(payload []byte) []byte { return bytes.TrimPrefix(payload, []byte("\ufeff")) }

// formatAdvice describes a payload that is not JSON, and the remedy, as the end of an error text.
// It does not guess a format from the bytes, and returns "" if it has nothing to add to the decoder's error.
func formatAdvice(msg *Message) string {
	const (
		convert     = "convert it to plain UTF-8 in the producer or in a middleware"
		deserialize = "decode it with its deserializer in a handler.Func"
	)
	declared := msg.Headers.textFold(HeaderContentEncoding)
	var format, remedy string
	switch {
	case msg.Payload == nil:
		format, remedy = "missing, as in a Kafka tombstone", "add the middleware handler.Tombstones"
	case len(msg.Payload) == 0:
		format, remedy = "empty", "handle or skip empty payloads in a middleware"
	case !slices.Contains([]string{"", "identity", "utf-8", "utf8"}, strings.ToLower(declared)):
		format, remedy = fmt.Sprintf("declared as %.32q", declared), convert
	case isOtherFormat(msg.ContentType):
		format, remedy = fmt.Sprintf("declared as %.64q", mediaType(msg.ContentType)), deserialize
	case !utf8.Valid(msg.Payload):
		format, remedy = "not UTF-8", convert+", or "+deserialize
	default:
		return ""
	}
	return ": the payload is " + format + "; " + remedy
}

func isOtherFormat(contentType string) bool {
	kind := mediaType(contentType)
	return kind != "" && kind != "text/plain" && !strings.HasSuffix(kind, "json")
}
