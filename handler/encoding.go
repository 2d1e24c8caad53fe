package handler

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
)

func withoutBOM(payload []byte) []byte { return bytes.TrimPrefix(payload, []byte("\ufeff")) }

// formatAdvice names the format of a payload that is not JSON, and the remedy, as the
// end of an error text. It returns "" if neither the bytes nor a header show a format.
func formatAdvice(msg *Message) string {
	const (
		convert     = "convert it to plain UTF-8 in the producer or in a middleware"
		deserialize = "decode it with its deserializer in a handler.Func"
	)
	payload, encoding := msg.Payload, detectEncoding(msg.Payload)
	serializer := detectSerializer(payload)
	declared := msg.Headers.textFold(HeaderContentEncoding)
	var format, remedy string
	switch {
	case payload == nil:
		format, remedy = "missing, as in a Kafka tombstone", "handle msg.Payload == nil in a middleware"
	case len(payload) == 0:
		format, remedy = "empty", "handle or skip empty payloads in a middleware"
	case serializer != "":
		format, remedy = serializer, deserialize
	case encoding != "":
		format, remedy = encoding, convert
	case len(payload) >= registryPrefix && payload[0] == 0:
		format = "in the format of a Schema Registry"
		remedy = "for JSON Schema remove the first 5 bytes in a middleware, and for Avro or Protobuf " + deserialize
	case !slices.Contains([]string{"", "identity", "utf-8", "utf8"}, strings.ToLower(declared)):
		format, remedy = fmt.Sprintf("declared as %.32q", declared), convert
	case isOtherFormat(msg.ContentType):
		format, remedy = fmt.Sprintf("declared as %.64q", mediaType(msg.ContentType)), deserialize
	default:
		return ""
	}
	return ": the payload is " + format + "; " + remedy
}

// registryPrefix is the length of the zero byte and schema id that Confluent's serializers write.
const registryPrefix = 5

func isOtherFormat(contentType string) bool {
	kind := mediaType(contentType)
	return kind != "" && kind != "text/plain" && !strings.HasSuffix(kind, "json")
}

func detectSerializer(payload []byte) string {
	for _, s := range [...]struct{ name, magic string }{
		{"Avro", "Obj\x01"},
		{"Avro", "\xc3\x01"},
		{"a serialized Java object", "\xac\xed"},
		{"in the format of AWS Glue Schema Registry", "\x03\x00"},
		{"in the format of AWS Glue Schema Registry", "\x03\x05"},
	} {
		if bytes.HasPrefix(payload, []byte(s.magic)) {
			return s.name
		}
	}
	return ""
}

func detectEncoding(payload []byte) string {
	for _, e := range [...]struct{ name, magic string }{
		{"gzip", "\x1f\x8b"},
		{"zstd", "\x28\xb5\x2f\xfd"},
		{"lz4", "\x04\x22\x4d\x18"},
		{"zlib (deflate)", "\x78\x01"},
		{"zlib (deflate)", "\x78\x9c"},
		{"zlib (deflate)", "\x78\xda"},
		{"UTF-32", "\xff\xfe\x00\x00"},
		{"UTF-32", "\x00\x00\xfe\xff"},
		{"UTF-16", "\xff\xfe"},
		{"UTF-16", "\xfe\xff"},
	} {
		if bytes.HasPrefix(payload, []byte(e.magic)) {
			return e.name
		}
	}

	// UTF-16 and UTF-32 may lack a byte order mark. But JSON begins with ASCII characters, which UTF-16 pads
	// with one zero byte each, and UTF-32 with three. shape has a 0 for each zero byte, and a 1 for any other.
	shape := bytes.Clone(payload[:min(len(payload), 8)])
	for i, b := range shape {
		shape[i] = '0' + min(b, 1)
	}
	switch s := string(shape); {
	case s == "10001000", s == "00010001":
		return "UTF-32"
	case strings.HasPrefix(s, "1010"), strings.HasPrefix(s, "0101"):
		return "UTF-16"
	}
	return ""
}
