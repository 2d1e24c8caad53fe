package erasure

import (
	"bytes"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/semel-go/semel/internal/display"
)

const (
	// minText is the fewest letters and digits of a search text.
	minText = 4

	// minNumber is the length from which a number, such as a phone's, is unlikely to be an amount or a year.
	minNumber = 7

	// joiners connect the parts of one word, as in cus_1-2 or jo.ann+shop@example.com.
	joiners = "_-.+@'"

	// maxContext bounds the bytes that a similar word has on each side of the search text.
	maxContext = 40
)

// idPattern matches a generated id, such as cus_1, cus_NffrFe or a UUID, but not a name such as mary_ann.
var idPattern = regexp.MustCompile(`^[[:alnum:]]+[_-]([\w-]*\d|[\w-]+[A-Z])[\w-]*$`)

// anyCasePattern matches an email address, a name of several words, or a UUID.
var anyCasePattern = regexp.MustCompile(`@|^[\pL\pM.,'’-]+( [\pL\pM.,'’-]+)+$|^[[:xdigit:]]{8}(-[[:xdigit:]]{4}){3}-[[:xdigit:]]{12}$`)

// person is the keys and texts that identify one person. It is not safe for concurrent use.
type person struct {
	keys  []string
	words []word

	// lower is a buffer for the value that is being searched.
	lower []byte
}

// newPerson checks the search terms. Its errors do not quote them, because callers log errors.
func newPerson(keys, texts []string) (*person, error) {
	if len(keys)+len(texts) == 0 {
		return nil, errors.New("give a key or a text")
	}
	p := &person{keys: keys}
	for i, key := range keys {
		if strings.TrimSpace(key) == "" {
			return nil, fmt.Errorf("key %d is empty", i+1)
		}
		for _, w := range spellings(key) {
			w.isPlain = !isDistinctive(key)
			p.words = append(p.words, w)
		}
	}
	for i, text := range texts {
		if !isLongEnough(text) {
			return nil, fmt.Errorf("text %d must be UTF-8 with at least %d letters or digits: a shorter one would match other people", i+1, minText)
		}
		p.words = append(p.words, spellings(text)...)
	}
	return p, nil
}

func isLongEnough(text string) bool {
	n := 0
	for _, r := range string(unescape([]byte(text))) {
		if isAlphanumeric(r) {
			n++
		}
	}
	return n >= minText && utf8.ValidString(text)
}

// isDistinctive reports whether a key may select rows as a text. A plain word or number may not:
// the key 1500 is also an amount, and the key "admin" a role.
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

// find reports whether value names the person. If not, it may return a similar word, which only an operator can judge.
func (p *person) find(value []byte) (found bool, similar string) {
	value = unescape(value)
	p.lower = appendLower(p.lower[:0], value)
	for i := range p.words {
		w := &p.words[i]
		for from := 0; ; from++ {
			skip := bytes.Index(p.lower[from:], w.lower)
			if skip < 0 {
				break
			}
			from += skip
			before, hit, after := value[:from], value[from:from+len(w.text)], value[from+len(w.text):]
			switch whole := w.is(before, hit, after); {
			case whole && !w.isPlain:
				return true, ""
			case whole:
				similar = string(hit)
			case similar == "" && !w.isPlain:
				similar = similarWord(before, hit, after)
			}
		}
	}
	return false, similar
}

// word is one search text.
type word struct {
	text, lower []byte

	// joiners are the characters that connect this word to a neighbour.
	joiners string

	// anyCase is not set for an id, because ids that differ in case belong to different people.
	anyCase bool

	// isID is set for a text such as cus_1, which is also found in renew_cus_1.
	// An address is not: jo_ann@example.com is not ann@example.com.
	isID bool

	// isPlain is set for a key that is not distinctive. Its occurrences are only reported as similar.
	isPlain bool
}

// spellings returns the word of a text. If that has spaces, it adds the word as a web form encodes it.
func spellings(text string) []word {
	w := word{text: unescape([]byte(strings.TrimSpace(text))), joiners: joiners}
	w.lower = appendLower(nil, w.text)
	w.anyCase = anyCasePattern.Match(w.text)
	w.isID = idPattern.Match(w.text) && !isNumber(text)
	if !bytes.ContainsRune(w.text, ' ') {
		return []word{w}
	}
	form := w
	form.text = bytes.ReplaceAll(w.text, []byte(" "), []byte("+"))
	form.lower, form.joiners = appendLower(nil, form.text), strings.ReplaceAll(joiners, "+", "")
	return []word{w, form}
}

// is reports whether hit, which equals w in lower case, is w as a whole word.
func (w *word) is(before, hit, after []byte) bool {
	if !w.anyCase && !bytes.Equal(hit, w.text) {
		return false
	}
	// An apostrophe only joins on the left: O'Brien is not Brien, but Brien's is.
	left, _ := utf8.DecodeLastRune(bytes.TrimRight(tail(before), w.joiners))
	right, _ := utf8.DecodeRune(bytes.TrimLeft(head(after), strings.TrimSuffix(w.joiners, "'")))
	switch {
	case bytes.HasPrefix(after, []byte("_")), continues(hit[len(hit)-1], right):
		return false
	case bytes.HasSuffix(before, []byte("_")):
		return w.isID
	}
	return !continues(hit[0], left)
}

// similarWord returns the word around a hit, or "" if that is plainly another word, as cus_10 is.
// In a binary format, a neighbouring letter or digit may be a tag or a length.
func similarWord(before, hit, after []byte) string {
	before, after = bytes.ToValidUTF8(tail(before), nil), bytes.ToValidUTF8(head(after), nil)
	left, _ := utf8.DecodeLastRune(before)
	right, _ := utf8.DecodeRune(after)
	if (separatesBySpace(left) || separatesBySpace(right)) && display.IsText(before) && display.IsText(after) {
		return ""
	}
	inWord := func(r rune) bool { return isAlphanumeric(r) || strings.ContainsRune(joiners, r) }
	prefix := before[len(bytes.TrimRightFunc(before, inWord)):]
	suffix := after[:len(after)-len(bytes.TrimLeftFunc(after, inWord))]
	return string(prefix) + string(hit) + string(suffix)
}

func head(text []byte) []byte { return text[:min(len(text), maxContext)] }
func tail(text []byte) []byte { return text[max(len(text)-maxContext, 0):] }

// continues reports whether neighbour extends a word that begins or ends with the byte edge.
func continues(edge byte, neighbour rune) bool {
	return separatesBySpace(neighbour) || edge >= utf8.RuneSelf && isAlphanumeric(neighbour)
}

// separatesBySpace reports whether r is a letter or digit of a script with spaces between its words.
func separatesBySpace(r rune) bool {
	return isAlphanumeric(r) && !unicode.In(r, unicode.Han, unicode.Hiragana, unicode.Katakana, unicode.Thai)
}

func isAlphanumeric(r rune) bool { return unicode.In(r, unicode.Letter, unicode.Digit, unicode.Mark) }

// appendLower skips the few letters whose lower case has another length, so that each byte keeps its position.
func appendLower(dst, text []byte) []byte {
	dst = append(dst, text...)
	for i, c := range dst {
		if 'A' <= c && c <= 'Z' {
			dst[i] = c + 'a' - 'A'
		} else if c >= utf8.RuneSelf {
			r, size := utf8.DecodeRune(dst[i:])
			if lower := unicode.ToLower(unicode.ToUpper(r)); utf8.RuneLen(lower) == size { // Σ has two lower cases
				utf8.EncodeRune(dst[i:], lower)
			}
		}
	}
	return dst
}

// unescape resolves the escapes of JSON, Go and URLs. Several backslashes count as one,
// because JSON inside a JSON string doubles them.
func unescape(text []byte) []byte {
	if bytes.IndexByte(text, '\\') < 0 && bytes.IndexByte(text, '%') < 0 {
		return text
	}
	out := make([]byte, 0, len(text))
	for len(text) > 0 {
		if text[0] == '\\' {
			out, text = appendEscaped(out, bytes.TrimLeft(text, `\`))
		} else if c, ok := hexAfter(text, '%', 2); ok {
			out, text = append(out, byte(c)), text[3:]
		} else {
			out, text = append(out, text[0]), text[1:]
		}
	}
	return out
}

// appendEscaped resolves the escape whose backslash precedes text, and returns the rest of text.
func appendEscaped(out, text []byte) (_, rest []byte) {
	if c, ok := hexAfter(text, 'x', 2); ok {
		return append(out, byte(c)), text[3:]
	}
	if r, ok := hexAfter(text, 'u', 4); ok {
		next := bytes.TrimLeft(text[5:], `\`)
		if low, ok := hexAfter(next, 'u', 4); ok && utf16.IsSurrogate(r) {
			return utf8.AppendRune(out, utf16.DecodeRune(r, low)), next[5:]
		}
		return utf8.AppendRune(out, r), text[5:]
	}
	if len(text) > 0 {
		if i := strings.IndexByte(`nrt"'/`, text[0]); i >= 0 {
			return append(out, "\n\r\t\"'/"[i]), text[1:]
		}
	}
	return append(out, '\\'), text
}

// hexAfter reads a text that begins with mark and so many hexadecimal digits.
func hexAfter(text []byte, mark byte, digits int) (rune, bool) {
	if len(text) <= digits || text[0] != mark {
		return 0, false
	}
	n, err := strconv.ParseUint(string(text[1:1+digits]), 16, 16)
	return rune(n), err == nil
}
