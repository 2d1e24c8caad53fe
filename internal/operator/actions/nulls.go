package actions

import (
	"bytes"
	"encoding/json"
	"fmt"
	"hash/maphash"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/display"
)

// nullWarning returns a warning if a corrected payload has a null where the original had none, or "". A mistyped
// name in a jq filter has that effect. The payload must be valid JSON. The warning names a position, because
// the name of a field is part of the payload.
func nullWarning(original *handler.Message, payload []byte) string {
	text, originalText := withoutBOM(payload), withoutBOM(original.Payload)
	if !bytes.Contains(text, []byte("null")) || !isJSON(original) {
		return ""
	}
	seed := maphash.MakeSeed()
	nulls := map[uint64]int{} // by path, with an entry for each path that the original has
	eachValue(seed, originalText, func(path uint64, isNull bool, _ int64) {
		count := nulls[path]
		if isNull {
			count++
		}
		nulls[path] = count
	})

	// If the original is damaged, the fields after the damage are unknown, and may have been null before.
	isWhole := json.Valid(originalText)
	var added, first int64
	eachValue(seed, text, func(path uint64, isNull bool, end int64) {
		left, isKnown := nulls[path]
		switch {
		case !isNull || !isKnown && !isWhole:
		case left > 0:
			nulls[path]--
		default:
			if added == 0 {
				first = end - int64(len("null")) + 1 + int64(len(payload)-len(text))
			}
			added++
		}
	})
	if added == 0 {
		return ""
	}
	return fmt.Sprintf("The new payload has %s where the original had none: see byte %d.", display.Count(added, "null"), first)
}

// eachValue calls visit for each value of a JSON text, up to the first error. It passes a hash of the value's
// path, and the offset after its first token. All elements of an array have one path, so that they may move.
func eachValue(seed maphash.Seed, text []byte, visit func(path uint64, isNull bool, end int64)) {
	type step struct {
		parent uint64
		name   string
	}
	type container struct {
		path     uint64
		isObject bool
	}
	decoder := json.NewDecoder(bytes.NewReader(text))
	decoder.UseNumber()
	open := []container{{}} // the first entry holds the whole document
	for {
		inside := open[len(open)-1]
		token, err := decoder.Token()
		next := step{parent: inside.path}
		if name, ok := token.(string); ok && inside.isObject {
			next.name = name
			token, err = decoder.Token()
		}
		if err != nil {
			return
		}
		if token == json.Delim('}') || token == json.Delim(']') {
			open = open[:len(open)-1]
			continue
		}
		path := maphash.Comparable(seed, next)
		visit(path, token == nil, decoder.InputOffset())
		if delimiter, ok := token.(json.Delim); ok {
			open = append(open, container{path: path, isObject: delimiter == '{'})
		}
	}
}
