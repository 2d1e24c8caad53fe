package stored

import "time"

// Turn asks the table for messages of one line, and receives its answer.
type Turn struct {
	Line string

	// Limit is the most messages to take.
	Limit int
	First First

	// IsTrial reports that the turn tests the dependency with one message. That is so if the line's breaker is
	// not closed, or if the line is new to this process.
	IsTrial bool

	// Found is the table's answer.
	Found Found
}

// First says which messages of a line a turn prefers.
type First int8

// A message counts as tried if the breaker has let its last attempt through, or if one of its calls must be
// repeated before the idempotency key expires. See result.Place. Each comment gives the reason to prefer
// those messages.
const (
	Tried         First = iota // The provider has seen these, and will forget their idempotency keys.
	OldestUntried              // The tried messages may themselves be the cause of the failures.
	NewestUntried              // Messages that cause failures often arrive together, so the oldest may fail too.
)

// Found is the state of a line after a turn.
type Found struct {
	Exists bool

	// HasOnlyOne reports that all messages but one wait behind their key.
	HasOnlyOne bool

	// Taken counts the messages of the turn.
	Taken int

	// Next is the time until another turn is useful, if this one took nothing.
	Next time.Duration
}
