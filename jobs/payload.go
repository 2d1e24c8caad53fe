package jobs

import (
	"bytes"
	"context"
	"encoding"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"unicode/utf8"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/jsonfit"
	"github.com/semel-go/semel/internal/typed"
)

// encode returns the payload of a job. It takes a pointer, so that marshalers with a pointer receiver are called.
func encode[T any](value *T) ([]byte, error) {
	payload, err := json.Marshal(value)
	if err != nil {
		return nil, fmt.Errorf("encode the payload: %w", err)
	}

	// encoding/json silently replaces bytes that are not UTF-8. Most payloads have no replacement character,
	// and need no search for its origin.
	mayBeDamaged := bytes.Contains(payload, []byte(`\ufffd`)) || bytes.Contains(payload, []byte(string(utf8.RuneError)))
	if mayBeDamaged && hasInvalidString(reflect.ValueOf(value)) {
		return nil, errors.New("a string in the payload is not UTF-8, so JSON would change it: convert the text, or use a []byte")
	}
	return payload, nil
}

// hasInvalidString reports whether encoding/json finds a string in v that is not UTF-8.
func hasInvalidString(v reflect.Value) bool {
	pointer := reflect.PointerTo(v.Type())
	if pointer.Implements(reflect.TypeFor[json.Marshaler]()) || pointer.Implements(reflect.TypeFor[encoding.TextMarshaler]()) {
		return false
	}
	switch v.Kind() {
	case reflect.String:
		return !utf8.ValidString(v.String())
	case reflect.Pointer:
		return !v.IsNil() && hasInvalidString(v.Elem())
	case reflect.Struct:
		for field, value := range v.Fields() {
			if field.Tag.Get("json") != "-" && hasInvalidString(value) {
				return true
			}
		}
	case reflect.Slice, reflect.Array, reflect.Map:
		for key, element := range v.Seq2() {
			if hasInvalidString(key) || hasInvalidString(element) {
				return true
			}
		}
	}
	return false
}

// decoding is [handler.JSON] for jobs. If a field of the payload seems to be renamed, the job fails like one of an
// unknown kind. It then waits for a process whose type fits, instead of running with a zero in that field.
func decoding[T any](h typed.Func[T]) handler.Func {
	target, err := jsonfit.NewTarget(reflect.TypeFor[T]())
	if err != nil {
		panic("jobs: " + err.Error())
	}
	decode := handler.JSON(func(ctx context.Context, tx pgx.Tx, value T, msg *handler.Message) error {
		if err := checkRenamed(target, msg); err != nil {
			return err
		}
		return h(ctx, tx, value, msg)
	})

	return func(ctx context.Context, tx pgx.Tx, msg *handler.Message) error {
		// Usually Add has written the payload from this very struct. One pass over its keys then replaces both checks.
		if target.IsStruct() {
			var value T
			if json.Unmarshal(msg.Payload, &value) == nil && target.HasOnlyKnownKeys(msg.Payload) {
				return h(ctx, tx, value, msg)
			}
		}

		err := decode(ctx, tx, msg)

		// handler.JSON itself refuses some renames, such as amountCents for amount_cents. Its error would make
		// the job a dead letter at once.
		if errors.Is(err, handler.ErrUndecodable) && json.Valid(msg.Payload) {
			if renamed := checkRenamed(target, msg); renamed != nil {
				return renamed
			}
		}
		return err
	}
}

// checkRenamed needs a payload that is valid JSON. Its error names only a key of the Go type, and none of the payload.
func checkRenamed(target *jsonfit.Target, msg *handler.Message) error {
	missingKey, isRenamed := target.Renamed(msg.Payload)
	if !isRenamed {
		return nil
	}
	return handler.Permanent(fmt.Errorf("decode job of kind %.64q: %w: the payload lacks the key %q, and has a key that its Go type lacks, as after a rename; "+
		"deploy a type that has a field for each stored key, and replay any dead letter", msg.Type, handler.ErrUnknownType, missingKey))
}
