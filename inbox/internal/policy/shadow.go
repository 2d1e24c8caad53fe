package policy

import (
	"errors"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox/internal/result"
)

// In shadow mode, the handler also runs for a message that deduplication would stop, such as a
// duplicate. The policy overrules that outcome with [RunAnyway], and the engine reports it.

// maxOverruled is how often one delivery can be overruled. Each time, the engine removes one obstacle and
// claims again. There are at most four obstacles: an ambiguous id, the message's age, a mismatch, and the
// record (the row in processed_messages) of an earlier copy of that mismatch. For the last one, the engine
// gives the message a random id, which cannot have a record.
const maxOverruled = 4

// shadowed returns the outcome that shadow mode overrules, or 0. If the delivery itself may have written
// the record, it returns 0, so that one delivery does not take effect twice.
func (d *decider) shadowed() handler.Outcome {
	// The record may be the delivery's own in three cases:
	//   - The message is stored, and storing it has written a record.
	//   - An earlier COMMIT got no answer, and the record's fingerprint does not differ from the message's.
	//   - The message is becoming a dead letter, for example because its handler has committed the claim.
	mayBeOwnRecord := d.s.Stored || d.inDoubt && !d.r.Differs || d.Plan.Work == result.DeadLetter
	if !d.c.Shadow || d.overruled >= maxOverruled || mayBeOwnRecord {
		return 0
	}
	switch kind, err := d.r.Kind, d.r.Err; {
	case kind == result.Recorded && d.r.Differs:
		return handler.Mismatch
	case kind == result.Recorded:
		return handler.Duplicate
	case kind == result.TooOld, kind == result.Alias && err != nil, kind == result.Rejected && concernsID(err):
		// Alias with an error means that a header links the message to another id on record, so that the
		// message may be a copy.
		return handler.Dead
	}
	return 0
}

// concernsID reports whether a message was rejected for its id. Shadow mode overrules no other rejection.
func concernsID(err error) bool {
	return errors.Is(err, result.ErrUnusableID) || errors.Is(err, result.ErrAmbiguousID)
}
