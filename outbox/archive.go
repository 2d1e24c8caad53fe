package outbox

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"time"

	"github.com/semel-go/semel/internal/tables/archive"
)

// Errors of an [ArchiveStore].
var (
	// ErrNotArchived is returned by [ArchiveStore] when an object does not
	// exist.
	ErrNotArchived = archive.ErrNotArchived

	// ErrArchiveConflict is returned by [ArchiveStore] when an object exists
	// with different contents. The object is never overwritten; an operator
	// must resolve the conflict.
	ErrArchiveConflict = archive.ErrConflict

	// ErrBadObjectName is returned for a name that [CheckObjectName] rejects.
	ErrBadObjectName = errors.New("invalid object name")
)

// ArchiveStore stores archived objects in a directory ([DirectoryArchive]) or
// in object storage. An object is written once and atomically, even if the
// writing process crashes. This package never deletes an object.
//
// Implementations must be safe for concurrent use, by several processes too.
//
// # Format
//
// An object is named YYYY/MM/DD/events-FIRST-LAST-UUID.jsonl.gz. It holds up to 10,000 events and
// 32 MB, ordered by seq. Each line is one event: its columns that are not NULL, and a checksum.
// Bytes appear as {"text": "..."} or {"base64": "..."}.
//
// Beside each finished object is its manifest, whose name ends in .manifest.json instead of .jsonl.gz.
// An object without one is unfinished. In a directory, you may delete the .draft- files that a crash
// has left.
//
// A manifest is one line of JSON with these fields:
//
//   - format, object, events: the version of the format, the object's name and its number of events.
//   - sha256, object_sha256: the hashes of the uncompressed lines and of the compressed object.
//   - first_seq, last_seq: the seq of the first and the last event.
//   - first_at, last_at: the earliest and the latest time of publication or discard.
//   - archived_at, retain_until: when the object was archived, and until when it must be kept.
//
// # Restoring
//
// The command "semel outbox restore" reads local files. To restore from another store, first copy
// each object and its manifest into one folder, and keep their file names.
type ArchiveStore interface {
	// Create writes a new object and returns when it is durable. Writing the
	// same bytes under the same name must succeed, because a purge repeats the
	// call after a crash. If the object has different contents, Create must
	// leave it unchanged and return [ErrArchiveConflict]. A store that can
	// prevent deletion does so until retainUntil, unless that is zero.
	Create(ctx context.Context, name string, data []byte, retainUntil time.Time) error

	// Read returns an object. It must return [ErrNotArchived] if and only if
	// the object does not exist. An unreachable archive is a different error.
	Read(ctx context.Context, name string) ([]byte, error)
}

// CheckObjectName returns an error wrapping [ErrBadObjectName] unless the name
// is valid in every store. A valid name has at most 900 bytes and consists of
// parts separated by single slashes. A part has at most 255 bytes, contains
// only letters, digits and -_.=+, and does not begin with a dot.
func CheckObjectName(name string) error {
	refuse := func(why string) error {
		return fmt.Errorf("%w %.80q: %s", ErrBadObjectName, name, why)
	}
	switch {
	case !fs.ValidPath(name) || name == ".":
		return refuse("it must consist of parts separated by single slashes")
	case len(name) > maxObjectName:
		return refuse(fmt.Sprintf("it has %d bytes, at most %d are allowed", len(name), maxObjectName))
	}
	for part := range strings.SplitSeq(name, "/") {
		switch {
		case part[0] == '.':
			return refuse("a part must not begin with a dot")
		case len(part) > MaxName:
			return refuse(fmt.Sprintf("a part has %d bytes, at most %d are allowed", len(part), MaxName))
		case strings.ContainsFunc(part, invalidNameRune):
			return refuse("only letters, digits and -_.=+ are allowed in a part")
		}
	}
	return nil
}

// maxObjectName leaves room for a prefix within the 1,024 bytes of an S3 key.
const maxObjectName = 900

func invalidNameRune(r rune) bool {
	isLetter := 'a' <= r && r <= 'z' || 'A' <= r && r <= 'Z'
	isDigit := '0' <= r && r <= '9'
	return !isLetter && !isDigit && !strings.ContainsRune("-_.=+", r)
}
