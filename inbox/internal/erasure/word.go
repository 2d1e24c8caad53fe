package erasure

import (
	"bytes"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// A search text can also occur inside another person's id or name: cus_1 in cus_10, or "Ann Lee" in "Mary
// Ann Lee". An erasure cannot be undone, so this file rates each occurrence with a [strength]. The rating
// depends on the [kind] of the text, and on the characters around it.

// joiners connect the parts of one word, as in cus_1-2 or jo.ann+shop@example.com.
const joiners = "_-.+@'"

// minRandom is the length from which an id of mixed case may be random.
const minRandom = 16

var (
	// idPattern matches a generated id, such as cus_1, cus_NffrFe or a UUID, but not a name such as mary_ann.
	idPattern = regexp.MustCompile(`^[[:alnum:]]+[_-]([\w-]*\d|[\w-]+[A-Z])[\w-]*$`)

	// uuidPattern matches a UUID, which may have a prefix.
	uuidPattern = regexp.MustCompile(`^([\w-]*[_-])?[[:xdigit:]]{8}(-[[:xdigit:]]{4}){3}-[[:xdigit:]]{12}$`)

	// mixedIDPattern matches an id with a capital inside a word, which may be random if it is long.
	mixedIDPattern = regexp.MustCompile(`^[\w-]*[a-z\d][A-Z][\w-]*$`)

	// longIDPattern captures the last part of an id such as cus_NffrFeUfNV2Hib.
	longIDPattern = regexp.MustCompile(`^(?:[\w-]*[_-])?([[:alnum:]]{12,})$`)

	// runPattern divides that part into runs: digits, or letters up to the next capital. A name such as
	// Christopher1985 has few runs, and a random id has many.
	runPattern = regexp.MustCompile(`\d+|[A-Z]+[a-z]*|[a-z]+`)

	// namePattern matches a name of several words.
	namePattern = regexp.MustCompile(`^[\pL\pM.,'’-]+( [\pL\pM.,'’-]+)+$`)

	// timerStart and timerEnd match the text before and after cus_1 in the id of a timer named renew_cus_1. They
	// do not match renew_admin_cus_1, because admin_cus_1 may be another person.
	timerStart, timerEnd = regexp.MustCompile(`(^|[\s"])[[:alnum:]]+_$`), regexp.MustCompile(`^#[[:xdigit:]]{16}`)

	// These capture the first letter of the previous word or initial, and of the next word. In a form, + is a space.
	previousWord = regexp.MustCompile(`(?:^|[^\pL\pM])(\pL)(?:[\pL\pM]*|\.)[\p{Zs}+]+$`)
	nextWord     = regexp.MustCompile(`^[\p{Zs}+]+(\pL)`)
)

// strength says how sure it is that a text names the person.
type strength int

const (
	unrelated strength = iota

	// similar is probably another word, as cus_1-2 is for cus_1. It is only reported.
	similar

	// doubtful may be this person or another one, as "Mary Ann Lee" is for "Ann Lee". An operator must decide.
	doubtful

	// certain names the person. Only such a match selects a row.
	certain
)

// match is the result of a search. Its quote shows an operator the text with the words around it.
type match struct {
	strength strength
	quote    string
}

// or returns the stronger match. Of two doubtful ones it keeps both quotes, because either may mean the person.
func (m match) or(other match) match {
	const separator, more, maxBytes = " | ", "...", 400
	if other.strength > m.strength {
		return other
	}
	if m.strength != doubtful || other.strength != doubtful {
		return m
	}
	if len(m.quote) > maxBytes {
		other.quote = more // the quotes are long enough, so one "..." stands for all further ones
	}
	if !strings.Contains(separator+m.quote+separator, separator+other.quote+separator) {
		m.quote += separator + other.quote
	}
	return m
}

// kind classifies a search text. It decides which neighbouring characters can make the text part of another
// person's id or name.
type kind int

const (
	// otherText is, for example, an address: jo_ann@example.com is not ann@example.com.
	otherText kind = iota

	// shortID can be the end of another person's id, as user_12 is in admin_user_12. The search cannot tell that
	// from renew_user_12, which is about the same person.
	shortID

	// randomID occurs in no other person's id.
	randomID

	// fullName can be part of a longer name.
	fullName
)

func kindOf(text []byte) kind {
	const minRuns = 5 // a long id with so many runs counts as random, see runPattern
	long := longIDPattern.FindSubmatch(text)
	switch {
	case isNumber(string(text)):
		return otherText
	// A random id is a UUID, or a long id with many runs and with a digit or an underscore. Letters alone, as in
	// JeanPaulVanDerBerg, are not enough.
	case uuidPattern.Match(text),
		long != nil && bytes.ContainsAny(text, "0123456789_") && len(runPattern.FindAll(long[1], minRuns)) == minRuns:
		return randomID
	case idPattern.Match(text):
		return shortID
	case namePattern.Match(text):
		return fullName
	}
	return otherText
}

// word is one spelling of a search text.
type word struct {
	text, lower []byte
	kind        kind

	// joiners are the characters that connect this word to a neighbour.
	joiners string

	// anyCase lets the word match in upper or lower case. It is set for a full name, a UUID and an address with
	// an @. Other ids that differ in case belong to different people.
	anyCase bool

	// isExact is set for the upper-case spelling of a name, which must match byte for byte. For example, KIR can
	// stand for Kır, but Kir is another name.
	isExact bool

	// mayBeRandom is set for a long id whose form does not prove that it is random.
	mayBeRandom bool

	// isPlain is set for a key that is an ordinary word or number, see [isDistinctive]. An occurrence that would
	// be certain or doubtful is then only reported as similar, and a weaker one is ignored.
	isPlain bool
}

// spellings returns a word for each [reading] (raw or decoded form) of a text, and for the upper
// cases of a name. If a word has spaces, spellings also adds that word as a web form encodes it.
func spellings(text string) (words []word) {
	for r := range readings([]byte(strings.TrimSpace(text))) {
		// The usual reading decodes one layer of the escapes of JSON and URLs. Another reading is skipped if it
		// is too short: for example, the text &quot; must not become a search for quotation marks.
		if !r.isUsual && !isLongEnough(string(r.text)) {
			continue
		}
		w := word{text: r.text, lower: appendLower(nil, r.text), kind: kindOf(r.text), joiners: joiners}
		w.anyCase = w.kind == fullName || uuidPattern.Match(w.text) || bytes.ContainsRune(w.text, '@')
		w.mayBeRandom = len(w.text) >= minRandom && mixedIDPattern.Match(w.text)
		if w.kind == randomID {
			w.joiners = ""
		}
		words = append(words, w)
		if w.kind == fullName {
			words = append(words, w.upperCases()...)
		}
	}
	for _, w := range words {
		if bytes.ContainsRune(w.text, ' ') {
			w.text = bytes.ReplaceAll(w.text, []byte(" "), []byte("+"))
			w.lower, w.joiners = appendLower(nil, w.text), strings.ReplaceAll(joiners, "+", "")
			words = append(words, w)
		}
	}
	return words
}

// upperCases returns the upper cases of a name that a search in lower case misses.
// The capital of ı is I, that of ß is SS, and in Turkish that of i is İ.
func (w *word) upperCases() (words []word) {
	simple := bytes.ToUpper(w.text)
	texts := [][]byte{bytes.ReplaceAll(simple, []byte("ß"), []byte("SS")), simple, bytes.ToUpperSpecial(unicode.TurkishCase, w.text)}
	for _, text := range slices.CompactFunc(texts, bytes.Equal) {
		if lower := appendLower(nil, text); !bytes.Equal(lower, w.lower) {
			words = append(words, word{text: text, lower: lower, kind: w.kind, joiners: w.joiners, isExact: true})
		}
	}
	return words
}

// matchAt rates one occurrence of w, which begins at the index from of a reading. The caller has found it by
// a comparison in lower case. A [hit] is such an occurrence with the bytes before and after it.
func (w *word) matchAt(r reading, from int) match {
	raw := hitIn(r.text, from, from+len(w.text))
	if w.isExact && !bytes.Equal(raw.text, w.text) {
		return match{}
	}
	h := raw.withDecodedNeighbours()
	s := w.judge(h)
	if r.isUsual && s < doubtful && w.judge(raw) >= doubtful {
		// For example, the usual reading is cus_1%2D2, in which cus_1 stands alone. A second decoding gives the
		// longer id cus_1-2. That decoding is only a guess, so an operator must decide.
		s = doubtful
	}
	if r.splitsEscape(from) { // the hit may begin inside an escape, as "ted" does in "\ted"
		s = min(s, doubtful)
	}
	switch {
	case s == unrelated, s == similar && w.isPlain:
		return match{}
	case w.isPlain:
		return match{similar, string(h.text)}
	case s == similar:
		return match{s, h.word()}
	}
	return match{s, h.phrase()}
}

// judge rates a hit by its neighbours. Only a whole word that cannot be part of a longer id or name is certain.
func (w *word) judge(h hit) strength {
	switch {
	case w.isWhole(h) && !w.mayContinue(h):
		return certain
	case w.isWhole(h), h.lacksSpaces():
		return doubtful
	case h.isInsideAWord():
		return unrelated
	case w.mayBeRandom && bytes.Equal(h.text, w.text):
		return doubtful
	}
	return similar
}

// isWhole reports whether h is w as a whole word.
func (w *word) isWhole(h hit) bool {
	if !w.anyCase && !bytes.Equal(h.text, w.text) {
		return false
	}

	// left and right report that a letter or digit continues the word on that side, directly or after joiners.
	// An apostrophe only joins on the left: O'Brien is not Brien, but Brien's is.
	left := continues(h.text[0], lastRune(bytes.TrimRight(h.before, w.joiners)))
	right := continues(h.text[len(h.text)-1], firstRune(bytes.TrimLeft(h.after, strings.TrimSuffix(w.joiners, "'"))))
	switch {
	case w.kind == randomID:
		return !left && !right
	case right, firstRune(h.after) == '_':
		return false
	case lastRune(h.before) == '_':
		return w.kind == shortID // as in renew_user_12; mayContinue then decides whether that is doubtful
	}
	return !left
}

// mayContinue reports whether a whole word and its neighbour together can be another person's id or name.
func (w *word) mayContinue(h hit) bool {
	if w.kind == shortID {
		isTimer := timerEnd.Match(h.after) && timerStart.Match(h.before)
		return lastRune(h.before) == '_' && !isTimer
	}
	if w.kind != fullName {
		return false
	}
	beginsName := unicode.IsLetter // without capitals, any word may be a name
	if bytes.ContainsFunc(h.text, unicode.IsUpper) {
		beginsName = unicode.IsUpper
	}
	previous, next := previousWord.FindSubmatch(h.before), nextWord.FindSubmatch(h.after)
	return previous != nil && beginsName(firstRune(previous[1])) || next != nil && beginsName(firstRune(next[1]))
}

// continues reports whether neighbour extends a word that begins or ends with the byte edge. A letter of a
// script without spaces, such as Chinese, extends the word only if the edge is not ASCII.
func continues(edge byte, neighbour rune) bool {
	return separatesBySpace(neighbour) || edge >= utf8.RuneSelf && isAlphanumeric(neighbour)
}

// separatesBySpace reports whether r is a letter or digit of a script with spaces between its words.
func separatesBySpace(r rune) bool {
	return isAlphanumeric(r) && !unicode.In(r, unicode.Han, unicode.Hiragana, unicode.Katakana, unicode.Thai)
}

func isAlphanumeric(r rune) bool { return unicode.In(r, unicode.Letter, unicode.Digit, unicode.Mark) }
