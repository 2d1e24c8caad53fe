package pgscan

import (
	"encoding/hex"
	"errors"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5/pgtype"
)

// errEscape does not quote the value, which may be a payload.
var errEscape = errors.New("read bytea: invalid escape sequence")

// Bytes returns the target for a bytea column. NULL is nil.
func Bytes(b *[]byte) any { return (*bytea)(b) }

// BytesArray returns the target for a bytea[] column. NULL is nil, also as an element.
func BytesArray(a *[][]byte) any { return byteaArray{(*pgtype.FlatArray[[]byte])(a)} }

// bytea reads both text formats that a session's bytea_output can select: hex and escape. pgx itself
// reads only hex. The binary format needs no method, because pgx scans it into the underlying []byte.
//
// bytea must not implement [pgtype.BytesScanner]. In an array, pgx would then skip ScanText and expect hex.
type bytea []byte

func (b *bytea) ScanText(text pgtype.Text) (err error) {
	switch digits, isHex := strings.CutPrefix(text.String, `\x`); {
	case !text.Valid:
		*b = nil
	case isHex:
		*b, err = hex.DecodeString(digits)
	default:
		*b, err = unescape(text.String)
	}
	return err
}

// unescape reads the escape format: a backslash precedes another one or three octal digits.
func unescape(text string) ([]byte, error) {
	out := make([]byte, 0, len(text))
	for {
		plain, rest, found := strings.Cut(text, `\`)
		out = append(out, plain...)
		switch {
		case !found:
			return out, nil
		case strings.HasPrefix(rest, `\`):
			out, text = append(out, '\\'), rest[1:]
		case len(rest) < 3:
			return nil, errEscape
		default:
			n, err := strconv.ParseUint(rest[:3], 8, 8)
			if err != nil {
				return nil, errEscape
			}
			out, text = append(out, byte(n)), rest[3:]
		}
	}
}

// byteaArray is pgx's flat array, but scans each element as a [bytea].
type byteaArray struct{ *pgtype.FlatArray[[]byte] }

func (a byteaArray) ScanIndex(i int) any { return Bytes(&(*a.FlatArray)[i]) }

func (byteaArray) ScanIndexType() any { return new(bytea) }
