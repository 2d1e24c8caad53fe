package dedup

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/jackc/pgx/v5/pgtype"
)

// MaxIDBytes is the longest message id that is accepted.
const MaxIDBytes = 255

// ErrBadID is returned for an id that cannot identify anything: empty, only
// white space, over [MaxIDBytes] bytes, with a NUL byte, or not UTF-8.
var ErrBadID = errors.New("unusable message id")

// ID is a message id as it is stored: a UUID.
type ID [16]byte

// CheckID returns an error wrapping [ErrBadID] unless id can be claimed.
// Nothing is trimmed: " a" and "a" are two ids.
func CheckID(id string) error {
	switch {
	case id == "":
		return fmt.Errorf("%w: it is empty", ErrBadID)
	case len(id) > MaxIDBytes:
		return fmt.Errorf("%w: it has %d bytes, at most %d are allowed (it begins %.32q)", ErrBadID, len(id), MaxIDBytes, id)
	case strings.IndexByte(id, 0) >= 0:
		return fmt.Errorf("%w: it has a NUL byte: %q", ErrBadID, id)
	case !utf8.ValidString(id):
		return fmt.Errorf("%w: it is not UTF-8: %q", ErrBadID, id)
	case strings.TrimSpace(id) == "":
		return fmt.Errorf("%w: it is only white space: %q", ErrBadID, id)
	}
	return nil
}

// MessageID returns the form in which id is stored. A canonical lower-case
// UUID, other than version 8, is stored unchanged. Any other id becomes a
// version 8 UUID with 122 bits of its SHA-256, so the two forms cannot collide.
// The SQL function semel.message_id computes the same value.
func MessageID(id string) ID {
	if stored, ok := parseUUID(id); ok && stored[6]>>4 != 8 {
		return stored
	}
	return HashID([]byte(id))
}

// HashID returns the version 8 UUID of parts: the first 16 bytes of their
// SHA-256, each part with its length before it.
func HashID(parts ...[]byte) ID {
	sum := sumOf(parts...)
	id := ID(sum[:16])
	id[6] = id[6]&0x0f | 0x80
	id[8] = id[8]&0x3f | 0x80
	return id
}

// ConsumerID returns the number under which a consumer's rows are stored. It is
// a hash of name, so it needs no lookup. [Register] detects collisions.
func ConsumerID(name string) int32 {
	sum := sumOf([]byte(name))
	return int32(binary.BigEndian.Uint32(sum[:]))
}

// Fingerprint returns a hash that distinguishes two payloads with the same id.
// It covers the type and the payload, not the headers.
func Fingerprint(messageType string, payload []byte) int64 {
	sum := sumOf([]byte(messageType), payload)
	return int64(binary.BigEndian.Uint64(sum[:]))
}

// sumOf returns the SHA-256 of parts, each with its length before it. It allocates nothing.
func sumOf(parts ...[]byte) (sum [sha256.Size]byte) {
	h := sha256.New()
	for _, part := range parts {
		var length [4]byte
		h.Write(appendLength(length[:0], len(part)))
		h.Write(part)
	}
	h.Sum(sum[:0])
	return sum
}

func appendLength(b []byte, n int) []byte {
	return binary.BigEndian.AppendUint32(b, uint32(n))
}

// String returns the canonical text form.
func (id ID) String() string {
	return pgtype.UUID{Bytes: id, Valid: true}.String()
}

// UUIDValue implements [pgtype.UUIDValuer].
func (id ID) UUIDValue() (pgtype.UUID, error) {
	return pgtype.UUID{Bytes: id, Valid: true}, nil
}

// ScanUUID implements [pgtype.UUIDScanner].
func (id *ID) ScanUUID(v pgtype.UUID) error {
	if !v.Valid {
		return errors.New("scan message id: it is NULL")
	}
	*id = v.Bytes
	return nil
}

// parseUUID accepts the canonical lower-case form only, so that two texts
// never share one stored id.
func parseUUID(text string) (id ID, ok bool) {
	if len(text) != 36 || text[8] != '-' || text[13] != '-' || text[18] != '-' || text[23] != '-' {
		return ID{}, false
	}
	i := 0
	for n := range id {
		switch i {
		case 8, 13, 18, 23: // a dash elsewhere fails as an invalid digit
			i++
		}
		hi, lo := hexDigit(text[i]), hexDigit(text[i+1])
		if hi > 15 || lo > 15 {
			return ID{}, false
		}
		id[n] = hi<<4 | lo
		i += 2
	}
	return id, true
}

func hexDigit(c byte) byte {
	switch {
	case c >= '0' && c <= '9':
		return c - '0'
	case c >= 'a' && c <= 'f':
		return c - 'a' + 10
	}
	return 16
}
