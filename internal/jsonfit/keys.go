package jsonfit

import (
	"bytes"
	"encoding/json"
	"iter"
)

// outerKeys returns the keys of a valid JSON object, without the nested ones.
func outerKeys(payload []byte) iter.Seq[[]byte] { return keysDownTo(1, payload) }

// keysDownTo returns the keys of valid JSON down to a level of nesting. Healthy payloads pass
// through it, so unlike a second decoding it allocates only for a key with an escape.
func keysDownTo(maxLevel int, payload []byte) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		var level int
		var lastString []byte
		for i := 0; i < len(payload); i++ {
			switch payload[i] {
			case '{', '[':
				level++
			case '}', ']':
				level--
			case '"':
				lastString = leadingString(payload[i:])
				i += len(lastString) - 1
			case ':':
				if level <= maxLevel && !yield(unquote(lastString)) {
					return
				}
			}
		}
	}
}

// leadingString returns the string with which text begins, including its quotes.
func leadingString(text []byte) []byte {
	end := 1
	for text[end] != '"' {
		if text[end] == '\\' {
			end++
		}
		end++
	}
	return text[:end+1]
}

func unquote(quoted []byte) []byte {
	if bytes.IndexByte(quoted, '\\') < 0 {
		return quoted[1 : len(quoted)-1]
	}
	var text string
	_ = json.Unmarshal(quoted, &text) // the payload is valid
	return []byte(text)
}
