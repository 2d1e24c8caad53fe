package actions

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"mime"
	"strings"
	"unicode/utf8"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/jsonfit"
)

// payloadWarning returns a warning if a corrected payload is probably a mistake, or "". It never quotes the
// payload.
func payloadWarning(original *handler.Message, payload []byte) string {
	text := withoutBOM(payload)
	syntax, isInvalid := errors.AsType[*json.SyntaxError](json.Unmarshal(text, new(json.RawMessage)))
	switch {
	case len(bytes.TrimSpace(text)) == 0:
		return "The new payload is empty."
	case !isInvalid && !utf8.Valid(text):
		return "The new payload is JSON, but not UTF-8, so handler.JSON refuses it if it reads the invalid bytes. Save it as UTF-8."
	case !isInvalid:
		return nullWarning(original, payload)
	case !isJSON(original):
		return ""
	case isJSONLines(text) && !json.Valid(withoutBOM(original.Payload)): // the original may be damaged NDJSON
		return ""
	case jsonfit.IsTooDeep(text, syntax):
		return "The new payload is nested too deeply for a JSON decoder."
	}
	return fmt.Sprintf("The message is JSON, but the new payload is not valid JSON: see byte %d.", syntax.Offset+int64(len(payload)-len(text)))
}

// withoutBOM removes a byte order mark, which some editors write and [handler.JSON] accepts.
func withoutBOM(payload []byte) []byte { return bytes.TrimPrefix(payload, []byte("\ufeff")) }

// isJSON reports whether the payload of msg is meant as one JSON document. That holds for a JSON array, and
// for an object or a declared document, even if damaged. It does not hold for NDJSON, or for a text such as
// 12345 that only happens to be valid JSON.
func isJSON(msg *handler.Message) bool {
	text := bytes.TrimSpace(withoutBOM(msg.Payload))
	mediaType, _, _ := mime.ParseMediaType(msg.ContentType) // an invalid type declares nothing
	switch {
	case isJSONLines(text):
		return false
	case strings.HasSuffix(mediaType, "/json"), strings.HasSuffix(mediaType, "+json"):
		return true
	case strings.Contains(mediaType, "json"): // application/x-ndjson, application/jsonl
		return false
	}
	return bytes.HasPrefix(text, []byte("{")) || json.Valid(text) && text[0] == '['
}

// isJSONLines reports whether text has several lines, each of which is a JSON document.
func isJSONLines(text []byte) bool {
	documents := 0
	for line := range bytes.Lines(text) {
		switch {
		case json.Valid(line):
			documents++
		case len(bytes.TrimSpace(line)) > 0:
			return false
		}
	}
	return documents > 1
}
