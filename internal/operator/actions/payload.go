package actions

import (
	"bytes"
	"encoding/json"
	"mime"
	"strings"

	"github.com/semel-go/semel/handler"
)

// IsJSON reports whether the payload of msg is one JSON document, so that an edit must be one too. That holds
// for a JSON object or array, and for a damaged payload whose content type is JSON. It does not hold for
// NDJSON, or for a text such as 12345 that only happens to be valid JSON.
func IsJSON(msg *handler.Message) bool {
	text := bytes.TrimSpace(bytes.TrimPrefix(msg.Payload, []byte("\ufeff")))
	mediaType, _, _ := mime.ParseMediaType(msg.ContentType) // an invalid type declares nothing
	switch {
	case strings.HasSuffix(mediaType, "/json"), strings.HasSuffix(mediaType, "+json"):
		return !IsJSONLines(text)
	case strings.Contains(mediaType, "json"): // application/x-ndjson, application/jsonl
		return false
	}
	return json.Valid(text) && (text[0] == '{' || text[0] == '[')
}

// IsJSONLines reports whether text has several lines, each of which is a JSON document.
func IsJSONLines(text []byte) bool {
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
