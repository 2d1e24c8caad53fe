package jsonfit

import "encoding/json"

// maxDepth is the number of nested objects and arrays that package json accepts.
const maxDepth = 10_000

// IsTooDeep reports whether package json has refused payload with err because of its nesting. Such a payload
// may be valid JSON.
func IsTooDeep(payload []byte, err *json.SyntaxError) bool {
	depth, inString := 0, false
	for i := 0; i < len(payload) && int64(i) <= err.Offset && depth <= maxDepth; i++ {
		switch c := payload[i]; {
		case c == '"':
			inString = !inString
		case inString && c == '\\':
			i++
		case inString:
		case c == '[' || c == '{':
			depth++
		case c == ']' || c == '}':
			depth--
		}
	}
	return depth > maxDepth
}
