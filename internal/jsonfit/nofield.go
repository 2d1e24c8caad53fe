package jsonfit

import "reflect"

// NamesNoField reports whether payload is an object of which no key names a field of the target, such as {}.
// The key of a nested struct that is no pointer counts only if its value names a field in turn, so {"data":null}
// names none. If the target may read any key, only an empty object counts. json.Unmarshal must have accepted the payload.
func (t *Target) NamesNoField(payload []byte) bool {
	c := cursor{text: payload}
	return c.peek() == '{' && !t.shape.findsField(&c)
}

// findsField reports whether the next value of c has a key for a field of s. If not, it has passed that value.
func (s *shape) findsField(c *cursor) bool {
	for isObject := c.enter('{'); isObject && c.more(); {
		if !s.hasFields() {
			return true
		}
		index, _ := s.match(c.key())
		if index < 0 {
			c.value()
			continue
		}
		f := &s.fields[index]
		isWrapper := f.typ.Kind() == reflect.Struct && f.shape.hasFields()
		if !isWrapper || f.shape.findsField(c) {
			return true
		}
	}
	return false
}

func (s *shape) hasFields() bool { return s != nil && len(s.fields) > 0 }
