package archive

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"path"
	"strings"
	"time"
)

// Error is returned when an object or its manifest differs from the data
// that was archived.
type Error struct {
	Object string

	// Line starts at 1. It is 0 if the error concerns the whole object.
	Line int

	Err error
}

// Error implements [error].
func (e *Error) Error() string {
	if e.Line == 0 {
		return fmt.Sprintf("object %s of the archive: %v", e.Object, e.Err)
	}
	return fmt.Sprintf("object %s of the archive, line %d: %v", e.Object, e.Line, e.Err)
}

// Unwrap returns the underlying error.
func (e *Error) Unwrap() error { return e.Err }

const (
	// objectSuffix ends the name of an object with events: gzip of JSON Lines.
	objectSuffix = ".jsonl.gz"

	// manifestSuffix replaces objectSuffix in the name of the manifest.
	manifestSuffix = ".manifest.json"

	// archiveFormat is the version of lines and manifests that this program writes,
	// and the only one that it reads.
	archiveFormat = 1
)

// Manifest describes an object, which is a file of archived events. It is stored next to the object as
// one line of JSON.
type Manifest struct {
	Format int    `json:"format"`
	Object string `json:"object"`
	Events int    `json:"events"`

	// SHA256 is the hash of the uncompressed lines, and ObjectSHA256 that of the
	// compressed object.
	SHA256       string `json:"sha256"`
	ObjectSHA256 string `json:"object_sha256"`

	FirstSeq int64 `json:"first_seq"`
	LastSeq  int64 `json:"last_seq"`

	// FirstAt and LastAt are the earliest and the latest time of publication or
	// discard.
	FirstAt time.Time `json:"first_at"`
	LastAt  time.Time `json:"last_at"`

	ArchivedAt  time.Time `json:"archived_at"`
	RetainUntil time.Time `json:"retain_until"`
}

// ManifestName returns the name of the manifest that belongs to an object.
func ManifestName(object string) string {
	return strings.TrimSuffix(object, objectSuffix) + manifestSuffix
}

// bytes encodes the manifest deterministically.
func (m *Manifest) bytes() ([]byte, error) {
	text, err := plainJSON(m)
	if err != nil {
		return nil, fmt.Errorf("encode the manifest of object %q: %w", m.Object, err)
	}
	return append(withChecksum(text), '\n'), nil
}

// readManifest undoes [Manifest.bytes].
func readManifest(name string, data []byte) (*Manifest, error) {
	m := &Manifest{}
	line, ended := bytes.CutSuffix(data, []byte("\n"))
	err := verifyAndDecode(line, m)
	switch {
	case err != nil:
	case !ended || bytes.ContainsRune(line, '\n'):
		err = errors.New("manifest is not a single line")
	case m.Format != archiveFormat:
		err = fmt.Errorf("manifest has format %d, but this program reads format %d: use the version that wrote it, or a newer one", m.Format, archiveFormat)
	}
	if err != nil {
		return nil, &Error{Object: name, Line: 1, Err: err}
	}
	return m, nil
}

// check compares an object with the manifest. object is its name, data its compressed bytes, and sum
// the hash of its uncompressed lines. lines is never empty, because [readLines] rejects an empty object.
func (m *Manifest) check(object string, data []byte, lines []Line, sum [sha256.Size]byte) error {
	wrong := func(line int, format string, args ...any) error {
		return &Error{Object: object, Line: line, Err: fmt.Errorf(format, args...)}
	}
	switch whole := sha256.Sum256(data); {
	case path.Base(m.Object) != path.Base(object):
		return wrong(0, "manifest belongs to object %q", m.Object)
	case len(lines) != m.Events:
		return wrong(len(lines)+1, "object has %d lines, but its manifest lists %d", len(lines), m.Events)
	case hex.EncodeToString(sum[:]) != m.SHA256:
		return wrong(0, "lines do not match the manifest: SHA-256 is %x, want %s", sum, m.SHA256)
	case hex.EncodeToString(whole[:]) != m.ObjectSHA256:
		return wrong(1, "lines are intact, but the compressed object has changed: SHA-256 is %x, want %s", whole, m.ObjectSHA256)
	case lines[0].Row.Seq != m.FirstSeq || lines[len(lines)-1].Row.Seq != m.LastSeq:
		return wrong(0, "lines do not match the manifest: first or last seq differs")
	}
	return nil
}
