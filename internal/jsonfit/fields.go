package jsonfit

import (
	"fmt"
	"reflect"
	"slices"
)

// Field is a field of a struct, or of a struct that it embeds, which encoding/json writes and reads.
type Field struct {
	Name string
	Type reflect.Type
}

// Fields returns the fields that encoding/json writes and reads for the struct t. It fails if encoding/json
// loses the value of any other field, unless that has the tag json:"-".
func Fields(t reflect.Type) ([]Field, error) {
	var found candidates
	found.collect([]reflect.Type{t}, false)
	if len(found.lost) > 0 {
		return nil, found.lost[0]
	}

	var fields []Field
	for i, f := range found.fields {
		if !found.wins(i) {
			return nil, fmt.Errorf("field %s shares the JSON key %q with another field, so its value would be lost: give each a key of its own", f.name, f.key)
		}
		fields = append(fields, Field{Name: f.name, Type: f.typ})
	}
	return fields, nil
}

// whyLost returns an error if encoding/json loses the value of f under any key. The field belongs to the
// last struct of path, in which each struct embeds the next.
func whyLost(f reflect.StructField, path []reflect.Type) error {
	tag, inner := f.Tag.Get("json"), withoutPointer(f.Type)
	embedsStruct := f.Anonymous && inner.Kind() == reflect.Struct
	switch {
	case tag == "-", f.Name == "_", f.Type.Size() == 0:
		return nil
	case !f.IsExported() && !embedsStruct:
		return fmt.Errorf(`field %s is unexported, so its value would be lost: export it, tag it json:"-", or add MarshalJSON and UnmarshalJSON`, f.Name)
	case !f.IsExported() && inner != f.Type:
		return fmt.Errorf("field %s embeds a pointer to an unexported struct, which JSON cannot set: embed the struct itself", f.Name)
	case embedsStruct && nameIn(tag) == "" && slices.Contains(path, inner):
		return fmt.Errorf("field %s embeds a struct in itself, so its value would be lost: give the field a name", f.Name)
	}
	return nil
}
