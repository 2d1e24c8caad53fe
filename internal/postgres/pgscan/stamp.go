package pgscan

import (
	"encoding/binary"
	"time"

	"github.com/jackc/pgx/v5/pgtype"
)

// Stamp decodes a column that holds a time and an optional number, of 8 bytes each. Its SQL is
// timestamptz_send(x), or timestamptz_send(x) || int8send(n). In the first form, n is 0.
// Package durable reads the identity of a server this way.
func Stamp(src []byte) (at time.Time, n int64, err error) {
	if len(src) == 16 {
		src, n = src[:8], int64(binary.BigEndian.Uint64(src[8:]))
	}
	err = finiteTimeTarget{&at}.ScanBytes(src)
	return at, n, err
}

// BytesFromText decodes a bytea that the server has sent in text format, and passes the bytes to target.
// A scan target of another package calls it from its method ScanText, so that it accepts both formats.
func BytesFromText(target pgtype.BytesScanner, text pgtype.Text) error { return scanText(target, text) }
