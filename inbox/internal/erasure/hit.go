package erasure

import (
	"bytes"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/semel-go/semel/internal/display"
)

// maxContext bounds the bytes that a hit has on each side of the search text.
const maxContext = 40

// hit is one occurrence of a search text in a value. Its neighbours are the bytes before and after it. They
// show whether the text stands alone, or is part of a longer id or name.
type hit struct{ before, text, after []byte }

func hitIn(value []byte, from, to int) hit {
	return hit{value[max(from-maxContext, 0):from], value[from:to], value[to:min(to+maxContext, len(value))]}
}

// withDecodedNeighbours resolves the escapes around the text. For example, cus_1%2D2 turns out to be the
// longer id cus_1-2, while in a%20cus_1 a space precedes cus_1.
func (h hit) withDecodedNeighbours() hit { return hit{decodeAll(h.before), h.text, decodeAll(h.after)} }

// isInsideAWord reports whether h is plainly part of another word, as cus_1 is of cus_10.
// That requires a letter or digit directly before or after h. [separatesBySpace] accepts such a character,
// if its script has spaces between words. The bytes on both sides must also be text, because in a binary
// format a byte that looks like a letter or digit may be a tag or a length.
func (h hit) isInsideAWord() bool {
	before, after := bytes.ToValidUTF8(h.before, nil), bytes.ToValidUTF8(h.after, nil)
	return (separatesBySpace(lastRune(before)) || separatesBySpace(firstRune(after))) && display.IsText(before) && display.IsText(after)
}

// lacksSpaces reports whether h begins and ends in a script that does not show where a name ends.
func (h hit) lacksSpaces() bool {
	isUnspaced := func(r rune) bool {
		return unicode.In(r, unicode.Han, unicode.Hiragana, unicode.Katakana, unicode.Thai, unicode.Hangul)
	}
	return isUnspaced(firstRune(h.text)) && isUnspaced(lastRune(h.text))
}

// word returns the whole word that h is part of.
func (h hit) word() string {
	return h.extendedBy(func(r rune) bool { return isAlphanumeric(r) || strings.ContainsRune(joiners, r) })
}

// phrase returns h with the words around it, up to the ends of its field or clause.
func (h hit) phrase() string {
	phrase := h.extendedBy(func(r rune) bool {
		return isAlphanumeric(r) || unicode.Is(unicode.Zs, r) || strings.ContainsRune(joiners+`:/\`, r)
	})
	return strings.TrimSpace(phrase)
}

// extendedBy returns the text of h, extended on both sides for as long as belongs accepts the characters.
func (h hit) extendedBy(belongs func(rune) bool) string {
	prefix := h.before[len(bytes.TrimRightFunc(h.before, belongs)):]
	suffix := h.after[:len(h.after)-len(bytes.TrimLeftFunc(h.after, belongs))]
	return string(prefix) + string(h.text) + string(suffix)
}

func firstRune(text []byte) rune {
	r, _ := utf8.DecodeRune(text)
	return r
}

func lastRune(text []byte) rune {
	r, _ := utf8.DecodeLastRune(text)
	return r
}
