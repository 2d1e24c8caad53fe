package jsonfit

import (
	"reflect"
	"unicode/utf8"
)

// IsStruct reports whether the target is a struct, or a pointer to one, whose fields encoding/json sets.
func (t *Target) IsStruct() bool { return t.shape != nil && t.shape.kind == reflect.Struct }

// HasOnlyKnownKeys reports whether a payload is an object in UTF-8, and the target is a struct with a field for each
// of its keys, at any depth. Such a payload passes both [Target.Check] and [Target.Renamed], so a caller that needs
// both can save one pass. The payload must be valid JSON.
func (t *Target) HasOnlyKnownKeys(payload []byte) bool {
	c := cursor{text: payload}
	if !t.IsStruct() || !utf8.Valid(payload) || !c.enter('{') {
		return false
	}
	var d difference
	d.compareFields(t.shape, &c)
	return !d.hasUnknownKey
}

// Renamed reports whether a payload looks as if it was written before or after a field was renamed: it has a key
// that the target lacks, and also lacks the key of a field. The two may be at different depths, because a field
// can move into a nested struct. The result is the first missing key. The payload must be valid JSON.
func (t *Target) Renamed(payload []byte) (missingKey string, isRenamed bool) {
	var d difference
	d.compare(t.shape, &cursor{text: payload})
	return d.missingKey, d.hasUnknownKey && d.missingKey != ""
}

// difference collects how the keys of a payload differ from those of its type.
type difference struct {
	hasUnknownKey bool
	missingKey    string
}

// compare passes the next value of c, which has the shape s.
func (d *difference) compare(s *shape, c *cursor) {
	switch {
	case s == nil || s.kind != reflect.Struct && s.element == nil:
		c.value()
	case s.kind == reflect.Slice:
		for isList := c.enter('['); isList && c.more(); {
			d.compare(s.element, c)
		}
	case !c.enter('{'):
	case s.kind == reflect.Map:
		for c.more() {
			c.value() // the key
			d.compare(s.element, c)
		}
	default:
		d.compareFields(s, c)
	}
}

// compareFields passes the rest of a struct's object.
func (d *difference) compareFields(s *shape, c *cursor) {
	isPresent := append(make([]bool, 0, 64), make([]bool, len(s.fields))...) // on the stack, for most structs

	// encoding/json writes the keys in the order of their fields, so the next field is tried before a search.
	for next := 0; c.more(); {
		key, index := c.key(), next
		if next == len(s.fields) || string(key) != s.fields[next].key {
			index, _ = s.match(key)
		}
		if index < 0 {
			d.hasUnknownKey = true
			c.value()
			continue
		}
		isPresent[index], next = true, index+1
		d.compare(s.fields[index].shape, c)
	}

	for i := range s.fields {
		if !isPresent[i] && d.missingKey == "" {
			d.missingKey = s.fields[i].key
		}
	}
}
