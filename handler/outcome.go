package handler

import "strconv"

// Outcome is the result of handling a message. The numeric values are stored in the database, and
// never change.
type Outcome int16

// The outcomes. Duplicate and Mismatch describe one delivery and are never
// stored: the record keeps the outcome of the first delivery.
const (
	// Processed means that the handler's changes have been committed.
	Processed Outcome = 1
	// Superseded means that the message was not handled, because it is strictly older than one that
	// has already been handled.
	Superseded Outcome = 2
	// Skipped means that an operator or a policy decided not to handle the message.
	Skipped Outcome = 3
	// Stored means that the message has been saved in the inbox table, to be handled later.
	Stored Outcome = 4
	// Dead means that the message is a dead letter, and is waiting for an operator.
	Dead Outcome = 5
	// Duplicate means that the message's effect had already been committed.
	Duplicate Outcome = 6
	// Mismatch means that the message was not handled, because its id had already been seen with a
	// different payload.
	Mismatch Outcome = 7
)

var outcomeNames = [...]string{
	Processed: "processed", Superseded: "superseded", Skipped: "skipped", Stored: "stored",
	Dead: "dead", Duplicate: "duplicate", Mismatch: "mismatch",
}

// String returns the name of the outcome as used in SQL, logs and metrics.
func (o Outcome) String() string {
	if o > 0 && int(o) < len(outcomeNames) {
		return outcomeNames[o]
	}
	return "Outcome(" + strconv.Itoa(int(o)) + ")"
}
