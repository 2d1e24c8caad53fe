package rabbitmq

import (
	"encoding/base64"
	"encoding/json"
	"maps"
	"slices"
	"unicode/utf8"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/semel-go/semel/handler"
)

// The source converts a header that holds a table or an array to JSON (see [jsonText]). JSON loses the AMQP types
// of the leaves, which are the single values inside. This file records those types in a further header, so
// that a publisher can restore them if the message is forwarded. A tag is one letter that names an AMQP type
// (see [valueText]).

// headerNestedTypes is that further header. It is a JSON object that maps a header's name to a string with
// one tag for each leaf. The publisher applies it and does not send it.
const headerNestedTypes = "semel-amqp-types"

// tagRawText marks a nested string that is not UTF-8. Its JSON text is base64.
const tagRawText = 'X'

// withNestedTypes returns table, or a copy with [headerNestedTypes] if JSON would lose a type.
func withNestedTypes(table amqp.Table) amqp.Table {
	types := map[string]string{}
	for name, value := range table {
		if !nested(value) || repeats(value) != nil {
			continue
		}
		// A header needs an entry only if the conversion to text and back changes the type of a leaf.
		if tags := leafTags(value); tags != leafTags(textValue(valueText(value))) {
			types[name] = tags
		}
	}
	if len(types) == 0 {
		return table
	}
	text, _ := json.Marshal(types) // strings always encode
	table = maps.Clone(table)
	table[headerNestedTypes] = string(text)
	return table
}

// restoreNestedTypes applies [headerNestedTypes] to table. It ignores tags that
// do not fit their header, because a handler may have replaced the value.
func restoreNestedTypes(table amqp.Table, headers handler.Headers) {
	delete(table, headerNestedTypes)
	var types map[string]string
	if text, ok := headers.First(headerNestedTypes); !ok || json.Unmarshal(text, &types) != nil {
		return
	}
	for name, tags := range types {
		if value := table[name]; nested(value) && len(leafTags(value)) == len(tags) {
			table[name] = mapLeaves(value, func(leaf any) any {
				leaf, tags = retype(leaf, tags[0]), tags[1:]
				return leaf
			})
		}
	}
}

// retype gives a leaf that was read from JSON the AMQP type that tag names. It reverses [plain].
func retype(leaf any, tag byte) any {
	_, text := valueText(leaf)
	switch tag {
	case tagTable, tagArray:
		return leaf
	case tagBytes, tagRawText:
		raw, err := base64.StdEncoding.DecodeString(string(text))
		switch {
		case err != nil:
			return leaf
		case tag == tagRawText:
			return string(raw)
		}
		return raw
	}
	return textValue(tag, text)
}

// leafTags returns the tag of each leaf of value, in the order of [mapLeaves].
func leafTags(value any) string {
	var tags []byte
	mapLeaves(value, func(leaf any) any {
		tag, text := valueText(leaf)
		if tag == tagText && !utf8.Valid(text) {
			tag = tagRawText
		}
		tags = append(tags, tag)
		return leaf
	})
	return string(tags)
}

// mapLeaves copies value with f applied to each leaf. It visits fields sorted by name.
func mapLeaves(value any, f func(any) any) any {
	switch v := value.(type) {
	case amqp.Table:
		table := make(amqp.Table, len(v))
		for _, name := range slices.Sorted(maps.Keys(v)) {
			table[name] = mapLeaves(v[name], f)
		}
		return table
	case []any:
		list := make([]any, len(v))
		for i, element := range v {
			list[i] = mapLeaves(element, f)
		}
		return list
	}
	return f(value)
}
