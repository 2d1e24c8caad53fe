package identity

import (
	"crypto/rand"
	"errors"

	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox/internal/attempt"
	"github.com/semel-go/semel/inbox/internal/result"
	"github.com/semel-go/semel/internal/msgrow"
	"github.com/semel-go/semel/internal/tables/deadletters"
)

// ForShadow returns the identity under which shadow mode runs a message that would have had outcome, because
// of cause. Its claim will succeed, so retries, the inbox and dead letters work as for any new message.
//
// A copy of the message may arrive after shadow mode is turned off, and should then be recognised. So if
// possible, the message is recorded under the id that such a copy will claim. If that id is taken, or there
// is none, the message gets a random id.
func ForShadow(msg *handler.Message, old attempt.Identity, outcome handler.Outcome, cause error) attempt.Identity {
	switch {
	case errors.Is(cause, result.ErrTooOld): // its own id is free
		return old
	case errors.Is(cause, result.ErrAmbiguousID):
		old.IgnoresLinks = true // it runs under its own id, although a header links it to a possible copy
		return old
	case errors.Is(cause, result.ErrUnusableID) && msg.Origin.Position != "":
		// Its surrogate was meant only for a dead letter. Now the message runs under it.
		old.Text, old.Surrogate, old.Rejection = positionText(&msg.Origin), false, nil
		return old
	}
	text := pgtype.Text{String: "shadow copy of " + msgrow.Printable(msg.ID), Valid: true}
	own := attempt.Identity{Text: text, Fingerprint: old.Fingerprint, Known: true}
	if outcome == handler.Mismatch { // its id belongs to a message with other content
		own.ID, own.ReusedID = deadletters.MismatchID(old.ID, old.Fingerprint.Int64), new(old.ID)
		return own
	}
	_, _ = rand.Read(own.ID[:]) // never fails
	return own
}
