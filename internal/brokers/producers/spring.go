package producers

import (
	"encoding/json"
	"strings"
)

// This file reads the headers of Spring Kafka, which can write every text as a JSON string.

// SpringMarker is the header that Spring Kafka adds when it maps headers to JSON.
const SpringMarker = "spring_json_header_types"

// UnquoteSpring returns the text of a JSON string, and any other value unchanged.
func UnquoteSpring(value string) string {
	var text string
	if !strings.HasPrefix(value, `"`) || json.Unmarshal([]byte(value), &text) != nil {
		return value
	}
	return text
}
