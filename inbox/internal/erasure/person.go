package erasure

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"

	"github.com/semel-go/semel/internal/tables/keyhash"
)

// No column says which person a row is about. So an operator describes the person with keys, such as the
// message key cus_1, and with texts, such as a name or an address. This file searches one column's value
// for both. A match may also be part of another person's id or name, so [word.judge] rates how sure it is.

const (
	// minText is the fewest letters and digits of a search text.
	minText = 4

	// minNumber is the length from which a number, such as a phone's, is unlikely to be an amount or a year.
	minNumber = 7
)

// person is the keys and texts that identify one person. It is not safe for concurrent use.
type person struct {
	keys  []string
	words []word // words has each spelling of the keys and texts that the search looks for.

	// hasOwnText reports that some text may find data that the keys miss, such as a name or an address. An id
	// that contains a key does not count, such as the text cus_1500 beside the key 1500. Without such a text,
	// the report lists the rows whose key is unknown, because they may be the person's.
	hasOwnText bool

	// keyByHash serves the columns that store only a key's hash. It maps that hash, as the 8 bytes that
	// PostgreSQL sends, to the key.
	keyByHash map[string]string

	// lower is a buffer for the value that is being searched.
	lower []byte
}

// newPerson checks the search terms. Its errors do not quote them, because callers log errors.
func newPerson(keys, texts []string) (*person, error) {
	if len(keys)+len(texts) == 0 {
		return nil, errors.New("give a key or a text")
	}
	p := &person{keys: keys, keyByHash: map[string]string{}}
	for i, key := range keys {
		if strings.TrimSpace(key) == "" {
			return nil, fmt.Errorf("key %d is empty", i+1)
		}
		p.keyByHash[string(binary.BigEndian.AppendUint64(nil, uint64(keyhash.Of([]byte(key)))))] = key
		for _, w := range spellings(key) {
			w.isPlain = !isDistinctive(key) // a plain word inside a value is at most reported as similar
			p.words = append(p.words, w)
		}
	}
	for i, text := range texts {
		if !isLongEnough(text) {
			return nil, fmt.Errorf("text %d must be UTF-8 with at least %d letters or digits: a shorter one would match other people", i+1, minText)
		}
		p.words = append(p.words, spellings(text)...)
		repeatsKey := idPattern.MatchString(text) && slices.ContainsFunc(keys, func(key string) bool { return strings.Contains(text, key) })
		p.hasOwnText = p.hasOwnText || !repeatsKey
	}
	return p, nil
}

func isLongEnough(text string) bool {
	n := 0
	for _, r := range string(norm.NFC.Bytes(unescape([]byte(text)))) {
		switch {
		case unicode.In(r, unicode.Han, unicode.Hangul): // each is a syllable, and a full name has two or three
			n += 2
		case isAlphanumeric(r):
			n++
		}
	}
	return n >= minText && utf8.ValidString(text)
}

// isDistinctive reports whether a key identifies the person even inside a value, such as a payload. A plain
// word or number does not: the key 1500 is also an amount, and the key "admin" a role.
func isDistinctive(key string) bool {
	return isLongEnough(key) && !isNumber(key) && strings.ContainsAny(key, "0123456789_@")
}

func isNumber(key string) bool { return strings.Trim(key, "0123456789+-.,:/ ") == "" }

func isShortNumber(text string) bool {
	return isNumber(text) && len(strings.TrimSpace(text)) < minNumber
}

func (p *person) hasKey(key []byte) bool {
	return slices.ContainsFunc(p.keys, func(own string) bool { return own == string(key) })
}

// findAs searches the value of a column whose [role] is r. An ordering key that equals one of
// the person's keys is a certain match, even if that key is not distinctive. A hash has no text to search,
// so it is only compared.
func (p *person) findAs(r role, value []byte) match {
	switch {
	case r == orderingKey && p.hasKey(value):
		return match{certain, string(value)}
	case r != hashedKey:
		return p.find(value)
	}
	if key, ok := p.keyByHash[string(value)]; ok {
		return match{certain, key}
	}
	return match{}
}

// find returns the strongest match in value. The format of a value is unknown, so find searches each
// reading: the raw bytes, and the results of decoding escapes such as %40 (see [reading]).
func (p *person) find(value []byte) (best match) {
	for r := range readings(value) {
		best = best.or(p.findIn(r))
		if best.strength == certain {
			break
		}
	}
	return best
}

// findIn looks for each word in lower case. [word.matchAt] then judges the original bytes at that position.
func (p *person) findIn(r reading) (best match) {
	p.lower = appendLower(p.lower[:0], r.text)
	for i := range p.words {
		w := &p.words[i]
		for from := 0; best.strength < certain; from++ {
			skip := bytes.Index(p.lower[from:], w.lower)
			if skip < 0 {
				break
			}
			from += skip
			best = best.or(w.matchAt(r, from))
		}
	}
	return best
}

// appendLower appends text in lower case. It leaves the few letters unchanged whose lower case has another
// length, so that each byte keeps its position.
func appendLower(dst, text []byte) []byte {
	dst = append(dst, text...)
	for i, c := range dst {
		if 'A' <= c && c <= 'Z' {
			dst[i] = c + 'a' - 'A'
		} else if c >= utf8.RuneSelf {
			// The loop also visits the later bytes of a letter. Those decode as a RuneError of size 1, whose
			// encoding has 3 bytes, so they stay unchanged.
			r, size := utf8.DecodeRune(dst[i:])
			if lower := unicode.ToLower(unicode.ToUpper(r)); utf8.RuneLen(lower) == size { // Σ has two lower cases
				utf8.EncodeRune(dst[i:], lower)
			}
		}
	}
	return dst
}
