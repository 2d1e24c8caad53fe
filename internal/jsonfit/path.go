package jsonfit

import (
	"cmp"
	"reflect"
	"strings"
)

// FieldPath returns the path of a json.UnmarshalTypeError for a value of type t, with only the names of struct
// fields. Since Go 1.27 that path also has the keys of maps, which are part of the payload and must not reach
// a log. isQuoted reports that all fields with the path's last name have the option string.
func FieldPath(t reflect.Type, path string) (_ string, isQuoted bool) {
	f := fieldsWithin(t)
	var kept []string
	for name := range strings.SplitSeq(path, ".") {
		if quoted, isField := f.isQuoted[strings.ToLower(name)]; isField {
			kept, isQuoted = append(kept, name), quoted
		}
	}
	return strings.Join(kept, "."), isQuoted
}

// fields holds the names of all struct fields within a type, in lower case.
type fields struct {
	isQuoted map[string]bool
	seen     map[reflect.Type]bool
}

func fieldsWithin(t reflect.Type) fields {
	f := fields{isQuoted: map[string]bool{}, seen: map[reflect.Type]bool{}}
	f.collect(t)
	return f
}

func (f fields) collect(t reflect.Type) {
	if f.seen[t] {
		return
	}
	f.seen[t] = true
	switch t.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Array, reflect.Map:
		f.collect(t.Elem())
	case reflect.Struct:
		for field := range t.Fields() {
			name, options, _ := strings.Cut(field.Tag.Get("json"), ",")
			for part := range strings.SplitSeq(strings.ToLower(cmp.Or(name, field.Name)), ".") {
				others, isShared := f.isQuoted[part]
				f.isQuoted[part] = strings.Contains(options, "string") && (others || !isShared)
			}
			f.collect(field.Type)
		}
	}
}
