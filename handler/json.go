package handler

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/internal/jsonfit"
)

// ErrUndecodable is returned by a typed handler such as [JSON] for a payload that does not match
// its type. It is always [Permanent].
var ErrUndecodable = errors.New("payload cannot be decoded")

// JSON returns a handler that decodes the payload into a new T before h sees it. A payload that
// cannot be decoded fails with [ErrUndecodable]. The error reports where decoding failed, and never
// includes the payload.
//
// The payload must be UTF-8, with or without a byte order mark. UTF-16, compressed
// payloads and those of a schema registry fail: convert them in a middleware.
// A Kafka tombstone fails too: add the middleware [Tombstones].
//
// These payloads also fail, although encoding/json accepts them, because h would get an empty or
// a damaged value:
//
//   - Bytes that are not UTF-8, such as text in Windows-1252, if they reach the value. That
//     includes a field of type [json.RawMessage]. To find out, JSON decodes such a payload twice.
//   - null, unless T is a map, a slice or an interface.
//   - A non-empty object in which no key matches a field of the struct T, and likewise a list for a
//     slice of structs. The same applies to a nested struct that is not a pointer, if the whole
//     value stays empty. A map accepts any keys. So does a type with its own UnmarshalJSON or,
//     since Go 1.27, UnmarshalJSONFrom. A struct whose fields are all pointers does too, because h
//     sees which of them are nil.
//   - An unknown key that differs only in case, "_" and "-" from a missing field with a JSON tag,
//     at any depth. An example is amountCents for amount_cents. If the field is a pointer, a
//     leading "_" is significant, so MongoDB's _id is not treated as a misspelling of id.
//   - The envelope of a CloudEvent, of SNS or of EventBridge, if the struct has no field for its
//     content. [Message.ReadHeaders] explains when a CloudEvent keeps its envelope.
//
// The types [json.RawMessage] and struct{} accept all of these payloads. Additional keys are
// ignored, and the field of a missing key stays zero, as with the payload {}. To require a field,
// use [Validated].
//
// A number that is decoded into an interface, as in map[string]any, becomes a
// float64. Above 2^53 it silently loses digits, so an id of 19 digits changes. Use
// a field of type int64, [json.Number] or [json.RawMessage] for such numbers.
//
// It panics if h is nil, or if the fields of the struct T are all unexported.
func JSON[T any](h func(ctx context.Context, tx pgx.Tx, value T, msg *Message) error) Func {
	if h == nil {
		panic("handler: JSON handler is nil")
	}
	decode := jsonDecoder[T]()
	return func(ctx context.Context, tx pgx.Tx, msg *Message) error {
		var value T
		if err := decode(msg, &value); err != nil {
			return err
		}
		return h(ctx, tx, value, msg)
	}
}

// jsonDecoder returns a function that decodes payloads by the rules of [JSON].
func jsonDecoder[T any]() func(msg *Message, value *T) error {
	into := reflect.TypeFor[T]()
	target, err := jsonfit.NewTarget(into)
	if err != nil {
		panic("handler: " + err.Error())
	}
	return func(msg *Message, value *T) error {
		refuse := func(reason string) error {
			return Permanent(fmt.Errorf("decode %d bytes of JSON into %s: %w: %s", len(msg.Payload), into, ErrUndecodable, reason))
		}
		payload := withoutBOM(msg.Payload)
		if err := json.Unmarshal(payload, value); err != nil {
			reason := whereJSONFails(err, into, payload, int64(len(msg.Payload)-len(payload)))
			if !json.Valid(payload) {
				reason += formatAdvice(msg)
			}
			return refuse(reason)
		}
		if err := target.Check(payload, reflect.ValueOf(value).Elem()); err != nil {
			return refuse(err.Error())
		}
		return nil
	}
}

// whereJSONFails describes err and its position. It avoids the text of err,
// which may quote the payload.
func whereJSONFails(err error, into reflect.Type, payload []byte, skipped int64) string {
	var syntax *json.SyntaxError
	var mistyped *json.UnmarshalTypeError
	switch {
	case errors.As(err, &syntax) && jsonfit.IsTooDeep(payload, syntax):
		return fmt.Sprintf("nested too deeply at byte %d", skipped+syntax.Offset)
	case errors.As(err, &syntax):
		return fmt.Sprintf("not JSON at byte %d", skipped+syntax.Offset)
	case errors.As(err, &mistyped):
		return whereMistyped(mistyped, into, skipped)
	default:
		return expectedForm(err)
	}
}

const (
	expectedBytes  = "bytes must be a string in standard base64, with padding"
	expectedQuotes = "a field with the option string must hold a value of its type in quotes"
	expectedNumber = "a json.Number must be a number, with or without quotes"
)

// whereMistyped describes a value of the wrong type. Since Go 1.27, that includes some values of the wrong form.
func whereMistyped(e *json.UnmarshalTypeError, into reflect.Type, skipped int64) string {
	kind, _, _ := strings.Cut(e.Value, " ") // drop the value from "number 12.50"
	path, isQuoted := jsonfit.FieldPath(into, e.Field)
	switch {
	case e.Type == reflect.TypeFor[time.Time]():
		return expectedTime(time.RFC3339)
	case e.Type == reflect.TypeFor[[]byte]() && kind == "string":
		return expectedBytes
	case e.Type == reflect.TypeFor[json.Number]() && kind == "string":
		return expectedNumber
	case isQuoted:
		return expectedQuotes
	}
	return fmt.Sprintf("a JSON %s where %s has type %s, at byte %d", kind, fieldName(path), e.Type, skipped+e.Offset)
}

// expectedForm describes the error of a type that decodes itself. Such an error has no position.
// Some errors of the standard library have no type either, so their text selects the description.
func expectedForm(err error) string {
	var badTime *time.ParseError
	var badBytes base64.CorruptInputError
	switch text := fmt.Sprint(err); { // Sprint survives an Error method that panics
	case errors.As(err, &badTime):
		return expectedTime(badTime.Layout)
	case strings.HasPrefix(text, "Time.UnmarshalJSON:"):
		return expectedTime(time.RFC3339)
	case errors.As(err, &badBytes):
		return expectedBytes
	case strings.HasPrefix(text, "json: invalid use of ,string"):
		return expectedQuotes
	case strings.HasPrefix(text, "json: invalid number literal"):
		return expectedNumber
	default:
		return fmt.Sprintf("refused by %T", err) // a custom unmarshaler's error may quote the payload
	}
}

// expectedTime shows only well-known layouts, because a custom unmarshaler may take its layout from the payload.
func expectedTime(layout string) string {
	switch layout {
	case time.RFC3339, time.RFC3339Nano:
		return "a time must be a string in RFC 3339, such as 2006-01-02T15:04:05Z"
	case time.DateOnly, time.TimeOnly, time.DateTime, time.RFC1123, time.RFC1123Z, "2006-01-02T15:04:05":
		return "a time must have the form " + layout
	default:
		return "a time does not have the form that its type requires"
	}
}

func fieldName(path string) string {
	if path == "" {
		return "the value"
	}
	return "field " + path
}
