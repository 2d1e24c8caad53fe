package webhook

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/semel-go/semel/internal/brokers/producers"
)

// This file has the helpers with which the presets read ids, types, keys and times from a JSON body. They are
// lenient: a field that is missing or has an unexpected type stays empty.

// text is a JSON string or the literal text of a number. Other values decode as
// empty.
type text string

// UnmarshalJSON implements [json.Unmarshaler].
func (t *text) UnmarshalJSON(raw []byte) error {
	switch c := raw[0]; {
	case c == '"':
		return json.Unmarshal(raw, (*string)(t))
	case c == '-' || c >= '0' && c <= '9':
		*t = text(raw)
	}
	return nil
}

// decode unmarshals body and reports whether it is valid JSON. It skips members
// of an unexpected type.
func decode(body []byte, into any) bool {
	err := json.Unmarshal(withoutBOM(body), into)
	var other *json.UnmarshalTypeError
	return err == nil || errors.As(err, &other)
}

// withoutBOM strips a byte order mark for the JSON parser. The message keeps
// it.
func withoutBOM(body []byte) []byte { return bytes.TrimPrefix(body, []byte("\ufeff")) }

// paths locates the fields of an event in a JSON body.
type paths struct{ id, kind, key, version, occurred pointer }

func parsePaths(c HMACConfig) (p paths, err error) {
	var errs []error
	for _, f := range []struct {
		name, text string
		into       *pointer
	}{
		{"ID", c.ID, &p.id},
		{"Type", c.Type, &p.kind},
		{"Key", c.Key, &p.key},
		{"Version", c.Version, &p.version},
		{"OccurredAt", c.OccurredAt, &p.occurred},
	} {
		*f.into, err = parsePointer(f.text)
		if err != nil {
			errs = append(errs, fmt.Errorf("%s is %q; it must be a JSON pointer, such as /data/id", f.name, f.text))
		}
	}
	return p, errors.Join(errs...)
}

func (p paths) read(body []byte) event {
	doc := document{children(withoutBOM(body))}
	found := event{id: doc.text(p.id), kind: doc.text(p.kind), key: doc.text(p.key)}
	version, err := strconv.ParseInt(doc.text(p.version), 10, 64)
	found.version, found.versionZero = version, err == nil && version == 0
	found.occurred = eventTime(doc.text(p.occurred))
	return found
}

// eventTime parses a time in one of the forms that the package documentation lists, or returns the zero time.
// The field is known to hold a time, so a number with fewer than 10 digits also counts as Unix seconds.
func eventTime(text string) time.Time {
	if at, err := parseUnixTime(text, time.Second); err == nil {
		return at
	}
	return producers.ParseTime(text)
}

// timeOf is [eventTime] for any kind of text.
func timeOf[T ~string](at T) time.Time { return eventTime(string(at)) }

// pointer is a JSON pointer (RFC 6901), split into its unescaped names. Nil matches nothing.
type pointer []string

func parsePointer(text string) (pointer, error) {
	if text == "" {
		return nil, nil
	}
	if text[0] != '/' {
		return nil, errors.New("invalid JSON pointer")
	}
	tokens := strings.Split(text[1:], "/")
	for i, token := range tokens { // "~0" stands for "~" and "~1" for "/"; any other "~" is invalid
		if strings.Contains(strings.NewReplacer("~0", "", "~1", "").Replace(token), "~") {
			return nil, errors.New("invalid JSON pointer")
		}
		tokens[i] = strings.ReplaceAll(strings.ReplaceAll(token, "~1", "/"), "~0", "~")
	}
	return tokens, nil
}

// document looks up pointers in a JSON body. root is the result of [children] for that body, so that several
// lookups parse the outermost level only once.
type document struct{ root any }

// text is the string or number that p points to, empty if there is none.
func (d document) text(p pointer) string {
	if p == nil {
		return ""
	}
	var raw json.RawMessage
	in := d.root
	for i, token := range p {
		if i > 0 {
			in = children(raw)
		}
		switch in := in.(type) {
		case map[string]json.RawMessage:
			raw = in[token]
		case []json.RawMessage:
			n, err := strconv.Atoi(token)
			if err != nil || n < 0 || n >= len(in) || strconv.Itoa(n) != token {
				return ""
			}
			raw = in[n]
		default:
			return ""
		}
	}
	var found text
	if len(raw) == 0 || json.Unmarshal(raw, &found) != nil {
		return ""
	}
	return string(found)
}

// children returns the members of a JSON object or the elements of an array. It
// returns nil for other values.
func children(raw []byte) any {
	var members map[string]json.RawMessage
	if json.Unmarshal(raw, &members) == nil {
		return members
	}
	var elements []json.RawMessage
	if json.Unmarshal(raw, &elements) == nil {
		return elements
	}
	return nil
}

// withoutNumber returns body without the digits of one top-level member. [Stripe] uses it to remove a count
// that differs between the copies of an event. It runs for every message, so it stops at that member and does
// not validate. Invalid JSON is returned unchanged, or without those digits.
func withoutNumber(body []byte, name string) []byte {
	depth := 0
	for i := 0; i < len(body); i++ {
		switch body[i] {
		case '{', '[':
			depth++
		case '}', ']':
			depth--
		case '"':
			end := endOfString(body, i)
			if depth == 1 && string(body[i+1:max(end-1, i+1)]) == name {
				if from, to := digits(body, end); to > from {
					return slices.Concat(body[:from], body[to:])
				}
			}
			i = end - 1
		}
	}
	return body
}

// endOfString returns the index after the closing quote of the string at
// body[from].
func endOfString(body []byte, from int) int {
	for i := from + 1; i < len(body); i++ {
		switch body[i] {
		case '\\':
			i++
		case '"':
			return i + 1
		}
	}
	return len(body)
}

// digits returns the range of the digits that follow a member name and its
// colon. The range is empty if no colon follows.
func digits(body []byte, from int) (start, end int) {
	space := func() {
		for from < len(body) && strings.IndexByte(" \t\r\n", body[from]) >= 0 {
			from++
		}
	}
	space()
	if from == len(body) || body[from] != ':' {
		return from, from
	}
	from++
	space()
	for end = from; end < len(body) && body[end] >= '0' && body[end] <= '9'; end++ {
	}
	return from, end
}
