package typed

import (
	"encoding"
	"fmt"
	"reflect"
	"runtime"
	"strings"

	"github.com/semel-go/semel/internal/jsonfit"
)

// CheckFields returns an error if a value of type t could lose a part of itself, or change, when
// encoding/json encodes and decodes it. The error names the field and the remedy. A field with the tag
// json:"-" is allowed, and a type with both a marshaler and an unmarshaler of its own is trusted.
//
// The caller must pass a pointer to json.Marshal. Otherwise that ignores a marshaler with a pointer
// receiver, such as that of big.Int.
func CheckFields(t reflect.Type) error {
	if err := (visited{}).check(place{typ: t, isAddressable: true}); err != nil {
		return fmt.Errorf("type %s cannot be stored as JSON: %w", t, err)
	}
	return nil
}

// place is a type at some position within a value.
type place struct {
	typ reflect.Type

	// isAddressable is false within the value of a map, where encoding/json calls no method with a pointer receiver.
	isAddressable bool
}

// visited holds the places that have been checked, because a type may be recursive.
type visited map[place]bool

func (v visited) check(p place) error {
	if v[p] {
		return nil
	}
	v[p] = true

	if encodesItself, err := checkMethods(p); encodesItself || err != nil {
		return err
	}
	switch t := p.typ; t.Kind() {
	case reflect.Pointer, reflect.Slice:
		return v.check(place{typ: t.Elem(), isAddressable: true})
	case reflect.Array:
		return v.check(place{typ: t.Elem(), isAddressable: p.isAddressable})
	case reflect.Map:
		if !isMapKey(t.Key()) {
			return fmt.Errorf("the keys of %s must be strings or integers, or have both MarshalText and UnmarshalText", t)
		}
		return v.check(place{typ: t.Elem()})
	case reflect.Struct:
		return v.checkStruct(p)
	case reflect.Interface:
		return fmt.Errorf("%s is an interface, so its value would come back with another type, and a large number without its last digits: "+
			"use a concrete type or json.RawMessage", t)
	case reflect.Chan, reflect.Func, reflect.Complex64, reflect.Complex128, reflect.UnsafePointer:
		return fmt.Errorf(`JSON has no form for %s: use another type, or tag the field json:"-"`, t)
	default:
		return nil
	}
}

func (v visited) checkStruct(p place) error {
	fields, err := jsonfit.Fields(p.typ)
	if err != nil {
		return err
	}
	for _, f := range fields {
		if err := v.check(place{typ: f.Type, isAddressable: p.isAddressable}); err != nil {
			return fmt.Errorf("field %s: %w", f.Name, err)
		}
	}
	return nil
}

func isMapKey(t reflect.Type) bool {
	marshals := t.Implements(reflect.TypeFor[encoding.TextMarshaler]())
	unmarshals := reflect.PointerTo(t).Implements(reflect.TypeFor[encoding.TextUnmarshaler]())
	zero := reflect.Zero(t)
	return t.Kind() == reflect.String || marshals && unmarshals || !marshals && (zero.CanInt() || zero.CanUint())
}

// checkMethods checks the marshaler and the unmarshaler of a type, and reports whether it has a marshaler.
// An unmarshaler alone is allowed, because it usually accepts further forms beside the plain one.
func checkMethods(p place) (encodesItself bool, err error) {
	marshal, unmarshal := findMethod(p.typ, marshalerOf), findMethod(p.typ, unmarshalerOf)
	switch {
	case marshal != nil && unmarshal == nil:
		return true, fmt.Errorf("%s has the method %s, but none that decodes its result: add UnmarshalJSON or UnmarshalText", p.typ, marshal.Name)
	case marshal != nil && !p.isAddressable && marshal.Type.In(0) != p.typ:
		return true, fmt.Errorf("the method %s of %s has a pointer receiver, so JSON ignores it within a map: use a pointer", marshal.Name, p.typ)
	}
	if err := checkPromoted(p.typ, marshal, marshalerOf); err != nil {
		return true, err
	}
	return marshal != nil, checkPromoted(p.typ, unmarshal, unmarshalerOf)
}

// lookup returns the method that encoding/json prefers among those of a type.
type lookup func(reflect.Type) (reflect.Method, bool)

func marshalerOf(t reflect.Type) (reflect.Method, bool) {
	if m, ok := t.MethodByName("MarshalJSONTo"); ok { // since Go 1.27
		return m, true
	}
	if m, ok := t.MethodByName("MarshalJSON"); ok {
		return m, true
	}
	return t.MethodByName("MarshalText")
}

func unmarshalerOf(t reflect.Type) (reflect.Method, bool) {
	if m, ok := t.MethodByName("UnmarshalJSONFrom"); ok { // since Go 1.27
		return m, true
	}
	if m, ok := t.MethodByName("UnmarshalJSON"); ok {
		return m, true
	}
	return t.MethodByName("UnmarshalText")
}

// findMethod returns the method of t or *t, with the receiver for which it was declared, or nil.
func findMethod(t reflect.Type, find lookup) *reflect.Method {
	ofPointer, ok := find(reflect.PointerTo(t))
	if !ok {
		return nil
	}
	if ofValue, ok := find(t); ok && ofValue.Name == ofPointer.Name {
		return &ofValue
	}
	return &ofPointer
}

// checkPromoted refuses a struct that has its method m from an embedded type, unless that is its only field.
// For example, a struct that embeds time.Time is encoded as that time alone.
func checkPromoted(t reflect.Type, m *reflect.Method, find lookup) error {
	if m == nil || t.Kind() != reflect.Struct {
		return nil
	}
	var stored []reflect.StructField
	var source *reflect.StructField
	for f := range t.Fields() {
		_, ofValue := find(f.Type)
		_, ofPointer := find(reflect.PointerTo(f.Type))
		if f.Anonymous && (ofValue || ofPointer) {
			source = &f
		} else if f.Tag.Get("json") != "-" && f.Type.Size() > 0 {
			stored = append(stored, f)
		}
	}

	switch {
	case source == nil || isDeclaredBy(t, m):
		return nil
	case len(stored) > 0:
		return fmt.Errorf("%s has the method %s of its embedded field %s, so the value of field %s would be lost: give the embedded field a name",
			t, m.Name, source.Name, stored[0].Name)
	case source.Type.Kind() == reflect.Pointer || source.Type.Kind() == reflect.Interface:
		return fmt.Errorf("the embedded field %s of %s is nil when JSON calls its methods: give the field a name", source.Name, t)
	}
	return checkPromoted(source.Type, findMethod(source.Type, find), find)
}

// isDeclaredBy reports whether t declares its method m. Package reflect does not say so. But the code of a promoted
// method is a wrapper without a source file, or else has the name of the embedded type's method.
func isDeclaredBy(t reflect.Type, m *reflect.Method) bool {
	code := runtime.FuncForPC(m.Func.Pointer())
	file, _ := code.FileLine(code.Entry())
	typeName, _, _ := strings.Cut(t.Name(), "[")
	name := strings.NewReplacer("(*", "", ")", "", "[...]", "").Replace(code.Name())
	return file != "<autogenerated>" && strings.HasSuffix(name, "."+typeName+"."+m.Name)
}
