package edifact

import (
	"bytes"
	"fmt"
	"strings"
)

// separators are the delimiters, which are data only after a release character.
// None is a letter, a digit or a line break.
type separators struct {
	component, element, terminator byte
	release                        byte // 0 if unused
	repetition                     byte // 0 if unused
	decimal                        byte
}

// defaults returns the separators of an interchange without UNA.
func defaults() separators {
	return separators{component: ':', element: '+', terminator: '\'', release: '?', decimal: '.'}
}

// readSeparators parses a leading UNA (service string advice), if any, and
// returns its size:
//
//	UNA:+.? '
//
// Only syntax version 4 uses the fifth character.
func readSeparators(data []byte) (s separators, repetition byte, size int, err error) {
	const advice = "UNA"
	if !bytes.HasPrefix(data, []byte(advice)) {
		return defaults(), '*', 0, nil
	}
	size = len(advice) + 6
	if len(data) < size {
		return s, 0, 0, fmt.Errorf("UNA must be followed by six characters")
	}
	una := data[len(advice):size]
	s = separators{component: una[0], element: una[1], decimal: una[2], release: una[3], terminator: una[5]}
	if s.release == ' ' {
		s.release = 0
	}
	seen := make(map[byte]bool)
	for _, c := range []byte{s.component, s.element, s.release, s.terminator} {
		switch {
		case c == 0 && s.release == 0: // no release character
		case c <= ' ' || c >= 0x7f || isAlphanumeric(c):
			return s, 0, 0, fmt.Errorf("UNA makes %q a separator, it must be a punctuation mark", c)
		case seen[c]:
			return s, 0, 0, fmt.Errorf("UNA gives %q two meanings", c)
		}
		seen[c] = true
	}
	if una[4] != ' ' {
		repetition = una[4]
	}
	return s, repetition, size, nil
}

func isAlphanumeric(c byte) bool {
	return c >= '0' && c <= '9' || c >= 'A' && c <= 'Z' || c >= 'a' && c <= 'z'
}

// Release escapes the default separators in text with the release character.
func Release(text string) string {
	return strings.NewReplacer("?", "??", "+", "?+", ":", "?:", "'", "?'").Replace(text)
}
