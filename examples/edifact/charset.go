package edifact

import (
	"bytes"
	"slices"
	"unicode/utf8"
)

// charset is the character encoding of an interchange.
type charset int

const (
	ascii charset = iota
	latin1
	utf8Text
)

// charsetOf returns the encoding for a syntax identifier. UNOA forbids lower
// case, but partners use it, so it is accepted. Airlines use IATA.
func charsetOf(syntax string) (set charset, known bool) {
	switch syntax {
	case "UNOA", "UNOB", "IATA":
		return ascii, true
	case "UNOC":
		return latin1, true
	case "UNOW":
		return utf8Text, true
	}
	return ascii, false
}

// indexInvalid returns the index of the first byte not allowed in a segment, or
// -1.
func (c charset) indexInvalid(raw []byte) int {
	for i, b := range raw {
		switch {
		case isLineBreak(b):
		case b < ' ', b == 0x7f, c == ascii && b > 0x7f, c == latin1 && b > 0x7f && b < 0xa0:
			return i
		}
	}
	if c == utf8Text && !utf8.Valid(raw) {
		for i := 0; i < len(raw); {
			r, size := utf8.DecodeRune(raw[i:])
			if r == utf8.RuneError && size == 1 {
				return i
			}
			i += size
		}
	}
	return -1
}

// cause explains why indexInvalid refused b.
func (c charset) cause(b byte) string {
	switch {
	case b < utf8.RuneSelf:
		return "it is a control character"
	case c == ascii:
		return "UNB declares ASCII; declare UNOC for ISO 8859-1 or UNOW for UTF-8"
	case c == latin1:
		return "the file may be Windows-1252; save it as UTF-8"
	}
	return "it is not valid UTF-8"
}

// isUTF8 ignores line breaks, because wrapping at a fixed width can split a character.
// Real ISO 8859-1 text beyond ASCII is almost never valid UTF-8.
func isUTF8(data []byte) bool {
	return utf8.Valid(data) || utf8.Valid(slices.DeleteFunc(slices.Clone(data), isLineBreak))
}

// text decodes data.
func (c charset) text(data []byte) string {
	if c != latin1 || bytes.IndexFunc(data, func(r rune) bool { return r > 0x7f }) < 0 {
		return string(data)
	}
	runes := make([]rune, len(data))
	for i, b := range data {
		runes[i] = rune(b)
	}
	return string(runes)
}

func isLineBreak(b byte) bool { return b == '\r' || b == '\n' }
