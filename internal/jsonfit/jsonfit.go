// Package jsonfit finds the JSON payloads that decode without an error, but were not understood.
// encoding/json ignores null and the keys that a struct lacks, and replaces bytes that are not UTF-8.
// So a handler could get an empty value or a damaged name, and commit it.
package jsonfit

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"unicode/utf8"
)

var (
	errNotUTF8  = errors.New("the payload is not UTF-8; convert it in the producer or in a middleware")
	errNull     = errors.New("the payload is null; handle or skip it in a middleware")
	errNoKey    = errors.New("no JSON field in the payload matches the struct; correct the struct's tags, or remove an envelope in a middleware")
	errEnvelope = errors.New("the payload is a CloudEvent in its envelope; add a field for its data or data_base64, or remove the envelope in a middleware")
)

// Target is a Go type into which payloads are decoded. It is safe for concurrent use.
type Target struct {
	// takesAnyBytes is set for json.RawMessage, whose handler asks for the payload as it is.
	takesAnyBytes bool
	takesNull     bool

	// fields are the keys that the type reads, if it is a struct. They are empty if it may read any key.
	fields [][]byte

	// hasOnlyPointers is set for a struct whose handler sees which keys are missing. A payload may then lack
	// them all, as a change of other fields does.
	hasOnlyPointers bool

	// element is set for a list of structs.
	element *Target
}

// NewTarget returns the target of type t.
func NewTarget(t reflect.Type) *Target {
	target := &Target{}
	switch t.Kind() {
	case reflect.Map, reflect.Slice, reflect.Interface: // a producer in Go writes null for a nil map or slice
		target.takesNull = true
	}
	inner := withoutPointer(t)
	target.takesAnyBytes = inner == reflect.TypeFor[json.RawMessage]()
	switch {
	case decodesItself(inner):
	case isList(inner.Kind()) && withoutPointer(inner.Elem()).Kind() == reflect.Struct:
		target.element = NewTarget(inner.Elem())
		target.element.takesNull = target.element.takesNull || inner.Elem().Kind() == reflect.Pointer // the handler sees nil
	case inner.Kind() == reflect.Struct:
		target.fields, target.hasOnlyPointers = fieldsOf(inner)
		if inner == t && len(target.fields) == 0 { // the handler wants nothing from the payload
			target.takesNull = true
		}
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
	case len(t.fields) == 0:
		return nil
	case t.ignoresEventData(payload):
		return errEnvelope
	case !t.hasOnlyPointers && isEmpty(value) && t.ignoresAllKeys(payload):
		return errNoKey
	}
	return nil
}

// checkEach checks the elements of a list, of which t is the target.
func (t *Target) checkEach(payload []byte, list reflect.Value) error {
	isSuspect := mayHaveEvent(payload)
	for i := 0; i < list.Len() && !isSuspect; i++ {
		isSuspect = isEmpty(list.Index(i))
	}
	if !isSuspect { // spares healthy payloads a second decoding
		return nil
	}
	var elements []json.RawMessage
	_ = json.Unmarshal(payload, &elements) // it has been decoded as a list
	for i := range min(len(elements), list.Len()) {
		if err := t.checkShape(elements[i], list.Index(i)); err != nil {
			return fmt.Errorf("element %d: %w", i, err)
		}
	}
	return nil
}

func mayHaveEvent(payload []byte) bool { return bytes.Contains(payload, []byte(`"specversion"`)) }

// ignoresEventData reports whether the payload is a structured CloudEvent whose data has no field. Its
// attribute id may fit a struct that is meant for that data. The content type cannot decide this: a producer
// may omit it, and a middleware that removes the envelope may leave it.
func (t *Target) ignoresEventData(payload []byte) bool {
	if !mayHaveEvent(payload) { // spares other payloads the scan
		return false
	}
	var isEvent, hasData bool
	for key := range outerKeys(payload) {
		switch string(key) {
		case "specversion":
			isEvent = true
		case "data", "data_base64":
			if t.reads(key) {
				return false
			}
			hasData = true
		}
	}
	return isEvent && hasData
}

// ignoresAllKeys reports whether the payload has keys, and none names a field. An empty value alone does
// not show that, because {} and {"cents": 0} leave it empty too.
func (t *Target) ignoresAllKeys(payload []byte) bool {
	hasKeys := false
	for key := range outerKeys(payload) {
		if t.reads(key) {
			return false
		}
		hasKeys = true
	}
	return hasKeys
}

func (t *Target) reads(key []byte) bool {
	return slices.ContainsFunc(t.fields, func(field []byte) bool { return bytes.EqualFold(field, key) })
}

// isEmpty reports whether decoding has set no field of a struct.
func isEmpty(value reflect.Value) bool {
	value = reflect.Indirect(value)
	return !value.IsValid() || value.IsZero()
}

// fieldsOf returns the keys that a struct reads, and reports whether each leaves a nil pointer if it is missing.
func fieldsOf(t reflect.Type) (keys [][]byte, onlyPointers bool) {
	onlyPointers = true
	for _, f := range reflect.VisibleFields(t) {
		tag := f.Tag.Get("json")
		name, _, _ := strings.Cut(tag, ",")
		isFlattened := f.Anonymous && name == "" && withoutPointer(f.Type).Kind() == reflect.Struct
		if (f.IsExported() || f.Anonymous) && tag != "-" && !isFlattened {
			keys = append(keys, []byte(cmp.Or(name, f.Name)))
			onlyPointers = onlyPointers && isBehindPointer(t, f.Index)
		}
	}
	return keys, onlyPointers
}

// isBehindPointer reports whether a field of t is a pointer, or belongs to a struct that is embedded as one.
func isBehindPointer(t reflect.Type, index []int) bool {
	for _, i := range index {
		t = t.Field(i).Type
		if t.Kind() == reflect.Pointer {
			return true
		}
	}
	return false
}

func decodesItself(t reflect.Type) bool {
	return reflect.PointerTo(t).Implements(reflect.TypeFor[json.Unmarshaler]())
}

func isList(kind reflect.Kind) bool { return kind == reflect.Slice || kind == reflect.Array }

func withoutPointer(t reflect.Type) reflect.Type {
	if t.Kind() == reflect.Pointer {
		return t.Elem()
	}
	return t
}
