package policy

import (
	"errors"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox/internal/result"
)

// maxOverruled is the most obstacles that one delivery can meet: an ambiguous id, its age,
// a mismatch, and the record of that mismatch. After the last one it has a random id.
const maxOverruled = 4

// shadowed returns the outcome that shadow mode overrules, or 0. It never does so
// for a record that the delivery itself may have written.
func (d *decider) shadowed() handler.Outcome {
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
		return handler.Dead
	}
	return 0
}

// concernsID reports whether a message was rejected for its id. Shadow mode overrules no other rejection.
func concernsID(err error) bool {
	return errors.Is(err, result.ErrUnusableID) || errors.Is(err, result.ErrAmbiguousID)
}
