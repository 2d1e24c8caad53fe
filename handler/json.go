package handler

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"sync/atomic"
	"time"
	"unicode/utf8"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/internal/jsonfit"
	"github.com/semel-go/semel/internal/provider/twopass"
)

// ErrUndecodable is returned by a typed handler such as [JSON] for a payload
// that does not decode into its type. It is always [Permanent].
var ErrUndecodable = errors.New("payload cannot be decoded")

// JSON returns a handler that decodes the payload into a new T before h sees
// it. A payload that does not decode fails with [ErrUndecodable]; the error
// names the place and never shows the payload. As always in encoding/json,
// unknown fields are ignored and the payload null is the zero T.
//
// The payload must be UTF-8, with or without a byte order mark. For UTF-16,
// UTF-32, compressed payloads and those of a schema registry, the error names the
// format. A Kafka tombstone fails too: handle a nil payload in a middleware.
//
// Two kinds of payloads decode although they were not understood: an object with no key
// that fits the struct T, and text in an encoding such as Windows-1252, whose invalid bytes become
// U+FFFD. h runs for both, and the inbox logs each cause once for each T. Keys are no longer
// checked after one payload has fitted T. To refuse an empty value, use [Validated].
//
// A number that is decoded into an interface, as in map[string]any, becomes a
// float64. Above 2^53 it silently loses digits, so an id of 19 digits changes. Use
// a field of type int64, [json.Number] or [json.RawMessage] for such numbers.
//
// It panics if h is nil.
func JSON[T any](h func(ctx context.Context, tx pgx.Tx, value T, msg *Message) error) Func {
	if h == nil {
		panic("handler: JSON handler is nil")
	}
	var decoder jsonDecoder[T]
	return func(ctx context.Context, tx pgx.Tx, msg *Message) error {
		var value T
		if err := decoder.decode(ctx, msg, &value); err != nil {
			return err
		}
		return h(ctx, tx, value, msg)
	}
}

// jsonDecoder decodes the payloads of one handler. Its zero value is ready to use.
type jsonDecoder[T any] struct {
	// keysAreChecked is the result of [jsonfit.Watch.Check]. It spares healthy payloads that call.
	keysAreChecked atomic.Bool

	// ownWatch serves outside an inbox, as in a unit test.
	ownWatch jsonfit.Watch
}

func (d *jsonDecoder[T]) decode(ctx context.Context, msg *Message, value *T) error {
	payload := withoutBOM(msg.Payload)
	err := json.Unmarshal(payload, value)
	if err == nil {
		if !d.keysAreChecked.Load() || !utf8.Valid(payload) {
			decoded := jsonfit.Decoded{MessageID: msg.ID, Position: msg.Origin.Position, MessageType: msg.Type, Payload: payload, Into: value}
			d.keysAreChecked.Store(d.watch(ctx).Check(ctx, decoded))
		}
		return nil
	}
	reason := whereJSONFails(err, reflect.TypeFor[T](), int64(len(msg.Payload)-len(payload)))
	if !json.Valid(payload) {
		reason += formatAdvice(msg)
	}
	return Permanent(fmt.Errorf("decode %d bytes of JSON into %s: %w: %s", len(msg.Payload), reflect.TypeFor[T](), ErrUndecodable, reason))
}

// watch prefers the inbox's watch, which has the consumer's logger and serves all of its routes.
func (d *jsonDecoder[T]) watch(ctx context.Context) *jsonfit.Watch {
	if ctx == nil { // a unit test may pass none
		return &d.ownWatch
	}
	if pass := twopass.Running(ctx); pass != nil && pass.Payloads != nil {
		return pass.Payloads
	}
	return &d.ownWatch
}

// whereJSONFails describes err and its position. It avoids the text of err,
// which may quote the payload.
func whereJSONFails(err error, into reflect.Type, skipped int64) string {
	var syntax *json.SyntaxError
	var mistyped *json.UnmarshalTypeError
	switch {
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
