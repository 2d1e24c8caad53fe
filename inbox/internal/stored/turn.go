package stored

import "time"

// Turn asks the table for messages of one line, and receives its answer.
type Turn struct {
	Line string

	// Limit is the most messages to take.
	Limit  int
	Prefer Preference

	// IsTrial reports that the turn tests the dependency with one message. That is so if the line's breaker is
	// not closed, or if the line is new to this process.
	IsTrial bool

	// Result is the table's answer.
	Result LineState
}

// Preference says which messages of a line a turn prefers.
type Preference int8

// A message counts as tried if the breaker has let its last attempt through, or if one of its calls must be
// repeated before the idempotency key expires. See result.Place. Each comment gives the reason to prefer
// those messages.
const (
	PreferTried         Preference = iota // The provider has seen these, and will forget their idempotency keys.
	PreferOldestUntried                   // The tried messages may themselves be the cause of the failures.
	PreferNewestUntried                   // Messages that cause failures often arrive together, so the oldest may fail too.
)

// LineState is the state of a line after a turn.
type LineState struct {
	Exists bool

	// HasOneRunnable reports that all messages but one wait behind their key.
	HasOneRunnable bool

	// Taken counts the messages of the turn.
	Taken int

	// NextDueIn is the time until another turn is useful, if this one took nothing.
	NextDueIn time.Duration
}
