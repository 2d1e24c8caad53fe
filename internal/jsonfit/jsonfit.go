// Package jsonfit finds the JSON payloads that decode without an error, but were not understood.
// encoding/json ignores null and the keys that a struct lacks, and replaces bytes that are not UTF-8.
// So a handler could get an empty value or a damaged name, and commit it.
package jsonfit

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"unicode/utf8"
)

var (
	errNotUTF8 = errors.New("the payload is not UTF-8; convert it in the producer or in a middleware")
	errNull    = errors.New("the payload is null; handle or skip it in a middleware")
	errNoKey   = errors.New("no JSON field in the payload matches the struct; correct the struct's tags, or remove an envelope in a middleware")
)

// Target is a Go type into which payloads are decoded. It is safe for concurrent use.
type Target struct {
	shape *shape

	// takesAnyBytes is set for json.RawMessage, whose handler asks for the payload as it is.
	takesAnyBytes bool
	takesNull     bool

	// element is set for a list of structs, each of which is checked like a payload.
	element *Target
}

// NewTarget returns the target of type t. It fails if no payload can set a field of t, or of its elements.
func NewTarget(t reflect.Type) (*Target, error) {
	known := shapes{}
	target := newTarget(t, known)
	s := target.shape
	for range len(known) { // a list may be its own element
		if s != nil && s.kind != reflect.Struct {
			s = s.element
		}
	}
	if s != nil && s.needsKey && len(s.fields) == 0 {
		return nil, fmt.Errorf("JSON can set no field of %s: export its fields, or use struct{} to ignore the payload", t)
	}
	return target, nil
}

func newTarget(t reflect.Type, known shapes) *Target {
	inner := withoutPointer(t)
	target := &Target{shape: known.of(t), takesAnyBytes: inner == reflect.TypeFor[json.RawMessage]()}
	switch t.Kind() {
	case reflect.Map, reflect.Slice, reflect.Interface: // a producer in Go writes null for a nil map or slice
		target.takesNull = true
	case reflect.Struct: // without fields, the handler wants nothing from the payload
		target.takesNull = target.shape != nil && len(target.shape.fields) == 0
	}
	if target.shape != nil && target.shape.kind == reflect.Slice && withoutPointer(inner.Elem()).Kind() == reflect.Struct {
		target.element = newTarget(inner.Elem(), known)
		target.element.takesNull = target.element.takesNull || inner.Elem().Kind() == reflect.Pointer // the handler sees nil
	}
	return target
}

// Check returns an error if a payload was not understood. json.Unmarshal must have accepted the payload,
// and value is its result. The error never quotes the payload.
func (t *Target) Check(payload []byte, value reflect.Value) error {
	if !t.takesAnyBytes && !utf8.Valid(payload) && damagesValue(payload, value) {
		return errNotUTF8
	}
	return t.checkShape(payload, value)
}

// checkShape checks a payload, or one element of a list, for null and for keys that do not fit.
func (t *Target) checkShape(payload []byte, value reflect.Value) error {
	switch {
	case !t.takesNull && string(bytes.TrimSpace(payload)) == "null":
		return errNull
	case t.element != nil:
		return t.element.checkEach(payload, reflect.Indirect(value))
	case t.shape == nil:
		return nil
	case len(t.shape.fields) > 0:
		if err := t.shape.checkEnvelopes(payload); err != nil {
			return err
		}
	}
	return t.shape.checkKeys(&cursor{text: payload}, isEmpty(value))
}

// checkEach checks the elements of a list, of which t is the target.
func (t *Target) checkEach(payload []byte, list reflect.Value) error {
	c := cursor{text: payload}
	if !c.enter('[') {
		return nil
	}
	for i := 0; i < list.Len() && c.more(); i++ {
		if err := t.checkShape(c.value(), list.Index(i)); err != nil {
			return fmt.Errorf("element %d: %w", i, err)
		}
	}
	return nil
}

// checkKeys passes the next value of c, and checks the keys of each struct within it. isEmpty says that
// decoding has set nothing, neither here nor elsewhere in the whole value.
func (s *shape) checkKeys(c *cursor, isEmpty bool) error {
	switch {
	case s == nil || s.kind != reflect.Struct && s.element == nil:
		c.value()
	case s.kind == reflect.Slice:
		if c.enter('[') {
			return s.checkElements(c)
		}
	case !c.enter('{'):
	case s.kind == reflect.Map:
		return s.checkElements(c)
	default:
		return s.checkFields(c, isEmpty)
	}
	return nil
}

// checkElements passes the rest of a list or a map.
func (s *shape) checkElements(c *cursor) error {
	for i := 0; c.more(); i++ {
		if s.kind == reflect.Map {
			c.value() // the key
		}
		if i >= s.length {
			c.value()
		} else if err := s.element.checkKeys(c, false); err != nil {
			return err
		}
	}
	return nil
}

// checkFields passes the rest of a struct's object. It refuses a key that misses its field by its spelling.
// For an empty value, it also refuses keys of which none names a field. The value alone does not show
// that, because {} and {"cents": 0} leave it empty too.
func (s *shape) checkFields(c *cursor, isEmpty bool) error {
	type sighting struct{ isPresent, isMisspelled bool }
	seen := append(make([]sighting, 0, 64), make([]sighting, len(s.fields))...) // on the stack, for most structs
	var hasKey, hasField bool
	for c.more() {
		hasKey = true
		key := c.key()
		index, alike := s.match(key)
		if index < 0 {
			for _, i := range alike {
				seen[i].isMisspelled = seen[i].isMisspelled || s.fields[i].mayBeMeantBy(key)
			}
			c.value()
			continue
		}
		f := &s.fields[index]
		hasField, seen[index].isPresent = true, true
		switch err := f.shape.checkKeys(c, isEmpty); {
		case errors.Is(err, errNoKey):
			return fmt.Errorf("no JSON field in the payload matches the struct of field %q; correct that struct's tags", f.key)
		case err != nil:
			return err
		}
	}
	for i, field := range seen {
		if field.isMisspelled && !field.isPresent && s.fields[i].hasTag { // a field without a tag may be unused
			return fmt.Errorf(`the payload lacks field %q, but has a key that differs from it only in case, "_" or "-"; `+
				"correct the tag, or add a field for that key if it means something else", s.fields[i].key)
		}
	}
	if isEmpty && s.needsKey && hasKey && !hasField {
		return errNoKey
	}
	return nil
}

// isEmpty reports whether decoding has set no field of a struct.
func isEmpty(value reflect.Value) bool {
	value = reflect.Indirect(value)
	return !value.IsValid() || value.IsZero()
}
