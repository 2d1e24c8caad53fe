package output

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"time"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"
)

// Object is a JSON object; its keys come out sorted.
type Object map[string]any

// Put sets the key name to value as a string. If value is not UTF-8, it sets the key name + "_base64" to its
// Base64 form instead. Nil becomes null.
func (o Object) Put(name string, value []byte) {
	switch {
	case value == nil:
		o[name] = nil
	case utf8.Valid(value):
		o[name] = string(value)
	default:
		o[name+"_base64"] = base64.StdEncoding.EncodeToString(value)
	}
}

// PutText sets a string unless it is empty.
func (o Object) PutText(name, value string) {
	if value != "" {
		o.Put(name, []byte(value))
	}
}

// PutTime sets a time unless it is zero.
func (o Object) PutTime(name string, t time.Time) {
	if !t.IsZero() {
		o[name] = t.UTC().Format(time.RFC3339Nano)
	}
}

// JSON writes indented JSON. It escapes unprintable characters, because
// the output may go to a terminal.
func JSON(w io.Writer, value any) error {
	var plain bytes.Buffer
	encoder := json.NewEncoder(&plain)
	encoder.SetEscapeHTML(false)
	encoder.SetIndent("", "  ")
	if err := encoder.Encode(value); err != nil {
		return err
	}
	var safe bytes.Buffer
	for _, r := range plain.String() {
		switch {
		case r == '\n' || unicode.IsPrint(r):
			safe.WriteRune(r)
		case r > 0xffff: // JSON escapes such a character as a UTF-16 surrogate pair
			high, low := utf16.EncodeRune(r)
			fmt.Fprintf(&safe, `\u%04x\u%04x`, high, low)
		default: // such characters occur only inside JSON strings
			fmt.Fprintf(&safe, `\u%04x`, r)
		}
	}
	_, err := safe.WriteTo(w)
	return err
}

// Objects converts each value. Its result is never nil, so that an empty list is printed as [] and
// not as null.
func Objects[T any](values []T, convert func(T) Object) []Object {
	all := []Object{}
	for _, v := range values {
		all = append(all, convert(v))
	}
	return all
}
