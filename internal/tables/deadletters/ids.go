package deadletters

import (
	"encoding/binary"

	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/msgrow"
)

// MismatchID returns the id under which a mismatch is replayed. A mismatch is a message with a known id
// and a different fingerprint, so its own id belongs to another message.
func MismatchID(id dedup.ID, fingerprint int64) dedup.ID {
	return dedup.HashID(id[:], binary.BigEndian.AppendUint64(nil, uint64(fingerprint)))
}

// FindReusedID recovers the id under which a mismatch arrived. Shadow mode (the inbox's Config.Shadow) runs
// the handler even for a known id. It stores and dead-letters a mismatch under its [MismatchID], and those
// rows have no column for the reused id.
//
// name is the message's id as text, and claimed is the id in its row. FindReusedID returns name as a
// [dedup.ID] if claimed is the MismatchID of name, and otherwise nil.
func FindReusedID(name string, claimed dedup.ID, fingerprint pgtype.Int8) *dedup.ID {
	arrived := dedup.MessageID(name)
	if arrived == claimed || MismatchID(arrived, fingerprint.Int64) != claimed {
		return nil
	}
	return new(arrived)
}

// ReplayID is the id under which a dead letter is claimed again. A mismatch is a message that arrived with
// a known id but other content. It gets an id of its own, because the record of the known id belongs to the
// other message.
func ReplayID(letter *dlq.Letter) dedup.ID {
	if letter.Reason != dlq.Mismatch {
		return letter.MessageID
	}
	return MismatchID(letter.MessageID, *letter.Fingerprint) // a constraint ensures that a mismatch has one
}

// ReusedID is the id under which a mismatch arrived. It is nil for other messages.
func ReusedID(letter *dlq.Letter) *dedup.ID {
	if letter.Reason != dlq.Mismatch {
		// It may still be a mismatch, which shadow mode has run under an id of its own.
		return FindReusedID(letter.Message.ID, letter.MessageID, EntryOf(letter).Fingerprint)
	}
	return new(dedup.ID(letter.MessageID))
}

// EntryOf returns the record under which a dead letter is claimed again, without an outcome.
func EntryOf(letter *dlq.Letter) dedup.Entry {
	e := dedup.Entry{ConsumerID: letter.ConsumerID, MessageID: ReplayID(letter)}
	e.Text = TextOf(letter.Message, e.MessageID)
	if letter.Fingerprint != nil {
		e.Fingerprint = pgtype.Int8{Int64: *letter.Fingerprint, Valid: true}
	}
	return e
}

// TextOf is the readable id in the record of a stored or replayed message.
func TextOf(msg *handler.Message, id dedup.ID) pgtype.Text {
	if dedup.CheckID(msg.ID) != nil {
		return pgtype.Text{}
	}
	return msgrow.IDText(msg.ID, id)
}
