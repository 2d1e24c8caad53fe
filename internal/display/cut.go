package display

import (
	"fmt"
	"unicode/utf8"
)

// Cut returns the first size bytes of text, without a character that this limit would split. The result
// shares the memory of text.
func Cut(text string, size int) string {
	if len(text) <= size {
		return text
	}
	for start := max(size-utf8.UTFMax+1, 0); start < size; start++ {
		if _, width := utf8.DecodeRuneInString(text[start:]); start+width > size {
			return text[:start]
		}
	}
	return text[:size]
}

// Shorten is [Cut], but a longer text ends with its original length. That suffix counts towards size.
func Shorten(text string, size int) string {
	if len(text) <= size {
		return text
	}
	mark := fmt.Sprintf("... (%d bytes)", len(text))
	return Cut(text, size-len(mark)) + mark
}
