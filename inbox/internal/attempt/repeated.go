package attempt

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/inbox/internal/result"
)

// This file handles a message whose id header occurs several times, with different values.
//
// A stream processor may copy the headers of its input, and append those of its output. The engine takes
// the first value as the id, so different outputs share one id. To tell them apart, the id's record (its
// row in processed_messages) keeps a hash of all values in the column variant.
//
// A later message with that id is a copy only if its variant is equal. Otherwise it gets an id of its
// own, and becomes a dead letter under that id.

// repeatedPrefix begins such a variant. The header's name, a space and the hash follow. Existing
// records contain this prefix, so it must not change.
const repeatedPrefix = "repeated "

var errRepeatedID = errors.New("cannot tell whether this message is a duplicate: " +
	"replay it if it is new, discard it if it is a duplicate, and choose the right value with Config.ID")

// NoteRepeated records that the id is only the first of the differing values of a header.
func (i *Identity) NoteRepeated(header string, values [][]byte) {
	i.Variant = pgtype.Text{String: repeatedPrefix + header + " " + dedup.HashID(values...).String(), Valid: true}
	// An earlier delivery of this message may have become a dead letter under its own id. That letter or its
	// replay can outlive the record of the shared id. So FormerID makes the claim look under the own id too.
	i.FormerID = i.separateID()
}

// separateID derives the message's own id from the shared id and the variant.
func (i *Identity) separateID() dedup.ID {
	return dedup.HashID([]byte(repeatedPrefix), i.ID[:], []byte(i.Variant.String))
}

// separate gives the message an id of its own, because another message may own the shared one.
func (i *Identity) separate() {
	*i = Identity{ID: i.separateID(), ReusedID: new(i.ID), Text: i.Text, Fingerprint: i.Fingerprint, ByPosition: i.ByPosition, Known: true}
}

// checkRepeated compares the variant of a message with the record seen under its id. It returns an error if
// the variants differ, and one of them comes from a repeated header. The record may then be another message's.
func checkRepeated(variant pgtype.Text, seen dedup.Seen) error {
	header := cmp.Or(repeatedHeader(variant.String), repeatedHeader(seen.Variant))
	if header == "" || variant.String == seen.Variant {
		return nil
	}
	return fmt.Errorf("%w: the producer repeats the header %q with differing values, and the first value is on record; %w",
		result.ErrAmbiguousID, header, errRepeatedID)
}

// repeatedHeader returns the name in a variant of [Identity.NoteRepeated], or "" for any other variant.
func repeatedHeader(variant string) string {
	rest, repeated := strings.CutPrefix(variant, repeatedPrefix)
	if !repeated {
		return ""
	}
	header, _, _ := strings.Cut(rest, " ")
	return header
}
