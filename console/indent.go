package console

import (
	"bytes"
	"encoding/json"
)

// These limit the nesting of a JSON payload, and the bytes of its indented form. Each level of nesting
// indents all lines inside it, so a small payload could otherwise grow to gigabytes.
const (
	maxDepth    = 32
	maxIndented = 8 * maxShown
)

// indented returns a JSON payload with a line for each value. Only white space changes:
// numbers, escapes, and the order and repetition of keys stay. For other payloads it
// reports false, and also for those that are too large or too deep.
func indented(payload []byte) (string, bool) {
	if len(payload) > maxShown || depthOf(payload) > maxDepth {
		return "", false
	}
	var b bytes.Buffer
	if json.Indent(&b, payload, "", "  ") != nil || b.Len() > maxIndented {
		return "", false
	}
	return b.String(), true
}

// depthOf returns the deepest nesting of valid JSON.
func depthOf(text []byte) (deepest int) {
	depth, inString := 0, false
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == '"':
			inString = !inString
		case c == '\\':
			i++ // the next character may be a quote
		case inString:
		case c == '{' || c == '[':
			depth++
			deepest = max(deepest, depth)
		case c == '}' || c == ']':
			depth--
		}
	}
	return deepest
}
