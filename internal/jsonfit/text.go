package jsonfit

import (
	"bytes"
	"encoding/json"
	"reflect"
	"unicode/utf8"
)

// damagesValue reports whether the bytes of a payload that are not UTF-8 have affected its value.
//
// encoding/json turns such bytes into U+FFFD, which a healthy text may contain too, and a type with its own
// UnmarshalJSON may read any key. So damagesValue decodes the payload again, with another character in place
// of those bytes. If the result is the same, they have not reached the value.
func damagesValue(payload []byte, value reflect.Value) bool {
	const standIn = "\ufffc" // like U+FFFD, it cannot be part of a field's key
	again := reflect.New(value.Type())
	err := json.Unmarshal(bytes.ToValidUTF8(payload, []byte(standIn)), again.Interface())
	return err != nil || !reflect.DeepEqual(value.Interface(), again.Elem().Interface()) || mayHideField(payload, value.Type())
}

// mayHideField reports whether a key that is not UTF-8 may be meant for a field within t, as "straße" in
// Windows-1252 is. That field would stay empty in both decodings.
func mayHideField(payload []byte, t reflect.Type) bool {
	for c := (cursor{text: payload}); c.at < len(payload); {
		if payload[c.at] != '"' {
			c.at++
			continue
		}
		text := c.key()
		isKey := bytes.HasPrefix(bytes.TrimLeft(payload[c.at:], " \t\r\n"), []byte(":"))
		if isKey && bytes.ContainsRune(text, utf8.RuneError) { // It also finds invalid bytes.
			return hasNonASCIIField(t)
		}
	}
	return false
}

func hasNonASCIIField(t reflect.Type) bool {
	for name := range fieldsWithin(t).isQuoted {
		if utf8.RuneCountInString(name) < len(name) {
			return true
		}
	}
	return false
}
