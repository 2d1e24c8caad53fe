package retrying

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"
)

// MaxSearch is the number of characters that a search text may have.
const MaxSearch = 200

// CheckSearch returns an error if PostgreSQL cannot take the text, or if it is too long.
func CheckSearch(text string) error {
	if !utf8.ValidString(text) || strings.ContainsRune(text, 0) || utf8.RuneCountInString(text) > MaxSearch {
		return fmt.Errorf("a search is text of at most %d characters", MaxSearch)
	}
	return nil
}

// SearchPattern returns a regular expression for PostgreSQL that finds an operator's search
// text in upper or lower case. It spells out the cases, because ILIKE and lower know only
// ASCII in a database with the locale C. It also spells out both Unicode forms of an accented letter.
//
// The text may be copied from a cause, which has * in place of ids and numbers, and may name the function of a
// panic. The expression then begins with the comment (?#cause), which makes the queries compare the cause too.
func SearchPattern(text string) string {
	var b strings.Builder
	if strings.Contains(text, "*") || strings.Contains(strings.ToLower(text), "panic in ") {
		b.WriteString("(?#cause)")
	}
	for _, r := range norm.NFC.String(text) {
		cases := []string{string(r)}
		for other := unicode.SimpleFold(r); other != r; other = unicode.SimpleFold(other) {
			if r >= utf8.RuneSelf || other < utf8.RuneSelf { // k also folds to the Kelvin sign, which some encodings lack
				cases = append(cases, string(other))
			}
		}
		for _, composed := range cases {
			if combining := norm.NFD.String(composed); combining != composed {
				cases = append(cases, escaped(combining))
			}
		}
		switch {
		case len(cases) > 1:
			b.WriteString("(?:" + strings.Join(cases, "|") + ")")
		case r < utf8.RuneSelf && !unicode.IsDigit(r):
			b.WriteString(`\` + cases[0]) // the character may have a meaning in a regular expression
		default:
			b.WriteRune(r)
		}
	}
	return b.String()
}

// escaped writes each character as an escape of a regular expression. A database whose encoding lacks combining
// characters would refuse a pattern that contains one.
func escaped(text string) string {
	var b strings.Builder
	for _, r := range text {
		fmt.Fprintf(&b, `\U%08x`, r)
	}
	return b.String()
}
