package erasure

import (
	"bytes"
	"html"
	"iter"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"
)

// A payload may hold a person's data in escaped form: in a URL, ann@example.com is ann%40example.com. The
// format of a value is unknown, so the erasure decodes it in several ways and searches each result. Such a
// result is called a reading.

// maxLayers bounds how often a value is decoded. An address in a URL in a form has two layers.
const maxLayers = 3

// maxQuoted is how far before a backslash the search looks for the start of a quoted string.
const maxQuoted = 16 << 10

// entityPattern needs the semicolon, because the query a=1&copy=2 has no entity.
var entityPattern = regexp.MustCompile(`&#?[[:alnum:]]{1,31};`)

// reading is a value after some decoding.
type reading struct {
	text []byte

	// isUsual is set for the likeliest reading: one layer of JSON's and URLs' escapes.
	isUsual bool
}

// readings returns the usual reading of a value, its raw bytes, and the result of each layer of decoding.
// It leaves out repetitions, so a value without escapes has only one.
//
// The usual reading takes \t, \n and \r for control characters. The layers leave them as they are, because
// such a backslash may be part of the data. So CORP\tom%2Ebaker also has the reading CORP\tom.baker.
//
// An accent may be one character with its letter, or a combining character after it. Each reading has the first
// form, NFC, so that both forms of a name are equal.
func readings(value []byte) iter.Seq[reading] {
	return func(yield func(reading) bool) {
		usual := unescape(value)
		if !yield(reading{text: norm.NFC.Bytes(usual), isUsual: true}) {
			return
		}
		for range 1 + maxLayers {
			if !bytes.Equal(value, usual) && !yield(reading{text: norm.NFC.Bytes(value)}) {
				return
			}
			next := resolveEntities(resolveEscapes(value, quoteEscapes))
			if bytes.Equal(next, value) {
				return
			}
			value = next
		}
	}
}

// decodeAll resolves all layers of escapes and entities.
func decodeAll(text []byte) []byte {
	for range maxLayers {
		text = resolveEntities(unescape(text))
	}
	return text
}

// resolveEntities resolves the entities of XML and HTML.
func resolveEntities(text []byte) []byte {
	if bytes.IndexByte(text, '&') < 0 || bytes.IndexByte(text, ';') < 0 {
		return text
	}
	return entityPattern.ReplaceAllFunc(text, func(entity []byte) []byte { return []byte(html.UnescapeString(string(entity))) })
}

// quoteEscapes and allEscapes list the characters that form an escape after a backslash. escapedBytes has
// their meanings, at the same positions. The shorter list exists because a backslash need not begin an
// escape: with quoteEscapes, the login CORP\tom keeps its t.
const (
	quoteEscapes = `"'/`
	allEscapes   = quoteEscapes + "nrt"
	escapedBytes = quoteEscapes + "\n\r\t"
)

// unescape resolves the escapes of JSON, Go and URLs.
func unescape(text []byte) []byte { return resolveEscapes(text, allEscapes) }

// resolveEscapes resolves the escapes with a number (%40, \x40, \u0040), and a backslash before one of the
// characters in short.
// Several backslashes count as one, because JSON inside a JSON string doubles them.
func resolveEscapes(text []byte, short string) []byte {
	if bytes.IndexByte(text, '\\') < 0 && bytes.IndexByte(text, '%') < 0 {
		return text
	}
	out := make([]byte, 0, len(text))
	for len(text) > 0 {
		if text[0] == '\\' {
			out, text = appendEscaped(out, bytes.TrimLeft(text, `\`), short)
		} else if c, ok := hexAfter(text, '%', 2); ok {
			out, text = append(out, byte(c)), text[3:]
		} else {
			out, text = append(out, text[0]), text[1:]
		}
	}
	return out
}

// appendEscaped resolves the escape whose backslash precedes text, and returns the rest of text.
func appendEscaped(out, text []byte, short string) (_, rest []byte) {
	if c, ok := hexAfter(text, 'x', 2); ok {
		return append(out, byte(c)), text[3:]
	}
	if r, ok := hexAfter(text, 'u', 4); ok {
		// JSON writes a character above U+FFFF as two such escapes, a surrogate pair.
		next := bytes.TrimLeft(text[5:], `\`)
		if low, ok := hexAfter(next, 'u', 4); ok && utf16.IsSurrogate(r) {
			return utf8.AppendRune(out, utf16.DecodeRune(r, low)), next[5:]
		}
		return utf8.AppendRune(out, r), text[5:]
	}
	if len(text) > 0 {
		if i := strings.IndexByte(short, text[0]); i >= 0 {
			return append(out, escapedBytes[i]), text[1:]
		}
	}
	return append(out, '\\'), text
}

// hexAfter parses a hexadecimal number with the given count of digits, if text begins with mark and that
// number.
func hexAfter(text []byte, mark byte, digits int) (rune, bool) {
	if len(text) <= digits || text[0] != mark {
		return 0, false
	}
	n, err := strconv.ParseUint(string(text[1:1+digits]), 16, 16)
	return rune(n), err == nil
}

// splitsEscape reports whether the byte at i is probably part of an escape that begins before it.
// For example, "\ted" in a quoted string is a tab and "ed", but elsewhere it may be a login.
func (r reading) splitsEscape(i int) bool {
	if r.isUsual { // this reading has already resolved one layer of backslash and percent escapes
		return false
	}
	for start := max(i-2, 0); start < i; start++ {
		if _, ok := hexAfter(r.text[start:], '%', 2); ok {
			return true
		}
	}

	// After an odd number of backslashes the byte is escaped, but only if a quoted string may have begun.
	backslashes := i - len(bytes.TrimRight(r.text[:i], `\`))
	return backslashes%2 == 1 && bytes.IndexByte(r.text[max(i-maxQuoted, 0):i], '"') >= 0
}
