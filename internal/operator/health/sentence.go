package health

import (
	"fmt"
	"strings"
	"time"
)

// Sentence is a text for operators, without a capital at its start or a full stop. It is kept in parts, so
// that a terminal and a page can each format names and times in their own way.
//
// A part is a string of Semel's own words, a time.Time, another Sentence, or one of the types below.
type Sentence []any

type (
	// Name is the name of a consumer, a key or a breaker. It is shown in quotation marks, because a name such
	// as "usage" would read as a word of the sentence.
	Name string

	// MessageID is shown like a [Name]. A page can link it to the message's history.
	MessageID string

	// Value is any other text from the application or from an operator.
	Value string

	// Command is a command line to type.
	Command string
)

// String returns the sentence as plain text. The caller must escape it for a terminal.
func (s Sentence) String() string {
	var b strings.Builder
	for _, part := range s {
		switch part := part.(type) {
		case Name, MessageID:
			fmt.Fprintf(&b, "%.255q", part)
		case time.Time:
			b.WriteString(part.UTC().Format(time.RFC3339))
		default:
			fmt.Fprint(&b, part)
		}
	}
	return b.String()
}
