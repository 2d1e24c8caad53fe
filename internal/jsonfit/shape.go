package jsonfit

import (
	"bytes"
	"encoding"
	"encoding/json"
	"math"
	"reflect"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"
)

// shape says which keys encoding/json reads for a type. It is nil for a type without keys, and for one that
// may read any key, as an interface or a type with its own UnmarshalJSON does.
type shape struct {
	kind reflect.Kind // Struct, Map, or Slice for an array too

	// element is the shape of the values of a map or a list, and length the number that a list takes.
	element *shape
	length  int

	fields []field

	// alike has the indexes of the fields, by the [loose] form of their keys.
	alike map[string][]int

	// needsKey is set for a struct whose handler cannot see that none of its keys has arrived. It is not set
	// if all fields are pointers, or if the struct wants nothing.
	needsKey bool
}

// field is a field of a struct that encoding/json can set.
type field struct {
	name  string
	key   string
	typ   reflect.Type
	shape *shape

	hasTag bool

	// isOptional is set for a pointer, and within a struct that is embedded as one.
	isOptional bool

	// rank decides among fields with one key. The lowest wins.
	rank int
}

// mayBeMeantBy reports whether a key with the same [loose] form may be a misspelling of the field's own. Beside
// a pointer, which shows the handler that its key is missing, a leading "_" makes another name, such as MongoDB's _id.
func (f *field) mayBeMeantBy(key []byte) bool {
	own, other := len(f.key)-len(strings.TrimLeft(f.key, "_")), len(key)-len(bytes.TrimLeft(key, "_"))
	return f.typ.Kind() != reflect.Pointer || own == other
}

// shapes holds the shapes within one type, which may be recursive.
type shapes map[reflect.Type]*shape

func (known shapes) of(t reflect.Type) *shape {
	t = withoutPointer(t)
	if s, ok := known[t]; ok || decodesItself(t) {
		return s
	}
	s := &shape{kind: t.Kind(), length: math.MaxInt}
	known[t] = s
	switch t.Kind() {
	case reflect.Struct:
		s.addFields(t, known)
	case reflect.Array:
		s.kind, s.length = reflect.Slice, t.Len()
		fallthrough
	case reflect.Slice, reflect.Map:
		s.element = known.of(t.Elem())
	default:
		known[t] = nil
	}
	return known[t]
}

func (s *shape) addFields(t reflect.Type, known shapes) {
	var found candidates
	found.collect([]reflect.Type{t}, false)
	s.alike = map[string][]int{}
	for i, f := range found.fields {
		if !found.wins(i) {
			continue
		}
		f.shape = known.of(f.typ)
		name := string(loose(nil, []byte(f.key)))
		s.alike[name] = append(s.alike[name], len(s.fields))
		s.fields = append(s.fields, f)
		s.needsKey = s.needsKey || !f.isOptional
	}
	if len(s.fields) == 0 {
		s.needsKey = found.hasUnexported || len(found.fields) > 0
	}
}

// match returns the index of the field that gets the value of key, or -1. It also returns the fields whose
// keys differ from key at most in case, "_" and "-".
func (s *shape) match(key []byte) (index int, alike []int) {
	var buffer [64]byte
	index, alike = -1, s.alike[string(loose(buffer[:0], key))]
	for _, i := range alike {
		if string(key) == s.fields[i].key {
			return i, alike
		}
		if index < 0 && bytes.EqualFold(key, []byte(s.fields[i].key)) {
			index = i
		}
	}
	return index, alike
}

// loose appends key to buffer, in one case and without "_" and "-".
func loose(buffer, key []byte) []byte {
	for len(key) > 0 {
		r, size := rune(key[0]), 1
		switch {
		case r >= utf8.RuneSelf:
			r, size = utf8.DecodeRune(key)
			buffer = utf8.AppendRune(buffer, unicode.ToLower(unicode.ToUpper(r)))
		case 'A' <= r && r <= 'Z':
			buffer = append(buffer, key[0]+'a'-'A')
		case r != '_' && r != '-':
			buffer = append(buffer, key[0])
		}
		key = key[size:]
	}
	return buffer
}

// candidates are the fields of a struct and of its embedded structs, of which some may share a key.
// They follow the rules of [json.Marshal], which differ from those of Go.
type candidates struct {
	fields        []field
	hasUnexported bool

	// lost describes the fields that hold a value, but cannot be candidates.
	lost []error
}

// collect adds the fields of the last struct of path, in which each struct embeds the next.
func (c *candidates) collect(path []reflect.Type, isOptional bool) {
	for f := range path[len(path)-1].Fields() {
		tag, inner := f.Tag.Get("json"), withoutPointer(f.Type)
		name, embedsStruct := nameIn(tag), f.Anonymous && inner.Kind() == reflect.Struct
		found := field{name: f.Name, key: name, typ: f.Type, hasTag: tag != "", isOptional: isOptional || inner != f.Type, rank: 2 * len(path)}
		if err := whyLost(f, path); err != nil {
			c.lost = append(c.lost, err)
		}
		switch {
		case tag == "-", f.Name == "_":
		case !f.IsExported() && !embedsStruct:
			c.hasUnexported = true
		case name != "":
			c.fields = append(c.fields, found)
		case !embedsStruct:
			found.key, found.rank = f.Name, found.rank+1 // at one depth, a name from a tag wins
			c.fields = append(c.fields, found)
		case !slices.Contains(path, inner):
			c.collect(append(path, inner), found.isOptional)
		}
	}
}

// wins reports whether a field gets the value of its key. After a tie, no field does.
func (c *candidates) wins(index int) bool {
	for i, other := range c.fields {
		if i != index && other.key == c.fields[index].key && other.rank <= c.fields[index].rank {
			return false
		}
	}
	return true
}

// nameIn returns the key that a JSON tag names, or "" if encoding/json finds no valid one.
func nameIn(tag string) string {
	name, _, _ := strings.Cut(tag, ",")
	for _, r := range name {
		if !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune("!#$%&()*+-./:;<=>?@[]^_{|}~ ", r) {
			return ""
		}
	}
	return name
}

func decodesItself(t reflect.Type) bool {
	t = reflect.PointerTo(t)
	return t.Implements(reflect.TypeFor[json.Unmarshaler]()) || t.Implements(reflect.TypeFor[encoding.TextUnmarshaler]()) || decodesFromStream(t)
}

// decodesFromStream reports whether t has the method UnmarshalJSONFrom, which encoding/json calls since Go 1.27.
// Earlier versions lack the package of its parameter, so the check cannot use the interface.
func decodesFromStream(t reflect.Type) bool {
	m, exists := t.MethodByName("UnmarshalJSONFrom")
	if !exists || m.Type.NumIn() != 2 { // the first is the receiver
		return false
	}
	return withoutPointer(m.Type.In(1)).PkgPath() == "encoding/json/jsontext"
}

func withoutPointer(t reflect.Type) reflect.Type {
	if t.Kind() == reflect.Pointer {
		return t.Elem()
	}
	return t
}
