package producers

import (
	"encoding/json"
	"strings"
)

// SpringMarker is the header that Spring Kafka adds when it maps headers to JSON.
const SpringMarker = "spring_json_header_types"

// UnquoteSpring returns the text of a JSON string, and any other value unchanged.
// Spring Kafka can write the text of every header as a JSON string.
func UnquoteSpring(value string) string {
	var text string
	if !strings.HasPrefix(value, `"`) || json.Unmarshal([]byte(value), &text) != nil {
		return value
	}
	return text
}
