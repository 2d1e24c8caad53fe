package handler

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
)

func withoutBOM(payload []byte) []byte { return bytes.TrimPrefix(payload, []byte("\ufeff")) }

// encodingAdvice names the encoding of a payload that is not JSON, as the end of
// an error text. It returns "" if neither the bytes nor a header show one.
func encodingAdvice(msg *Message) string {
	name := detectEncoding(msg.Payload)
	if name == "" {
		declared := msg.Headers.textFold(HeaderContentEncoding)
		if slices.Contains([]string{"", "identity", "utf-8", "utf8"}, strings.ToLower(declared)) {
			return ""
		}
		name = fmt.Sprintf("declared as %.32q", declared)
	}
	return ": the payload is " + name + "; convert it to plain UTF-8 in the producer or in a middleware"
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
	// JSON begins with ASCII, so without a mark the zero bytes show the width.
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
