package msgrow

import (
	"github.com/jackc/pgx/v5/pgtype"
)

// IDText returns the value of the message_text column: id if stored is its hash, and NULL if
// stored is the id itself.
func IDText(id string, stored [16]byte) pgtype.Text {
	// The upper half of byte 6 is the version of a UUID. dedup.MessageID gives version 8 only to hashes.
	return pgtype.Text{String: id, Valid: stored[6]>>4 == 8}
}
