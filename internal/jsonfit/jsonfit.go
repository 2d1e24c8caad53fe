// Package jsonfit warns of JSON payloads that decode without an error, but were not understood.
// encoding/json ignores keys that a struct lacks, and replaces bytes that are not UTF-8. So a handler can
// get an empty value or a damaged name, and commit it.
package jsonfit

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"reflect"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"unicode/utf8"
)

// Watch logs each cause once for each Go type. Its zero value is ready to use. It is safe for concurrent use.
type Watch struct {
	// Logger defaults to [slog.Default].
	Logger *slog.Logger

	types sync.Map // types maps a reflect.Type to its *target.
}

// Decoded is a payload that encoding/json has accepted.
type Decoded struct {
	// MessageID may be empty. Position, the place of the message in its broker, then identifies it.
	MessageID, Position string

	MessageType string
	Payload     []byte

	// Into is the pointer that json.Unmarshal has got.
	Into any
}

// Check warns if the payload is not UTF-8, or if none of its keys fits the struct. It reports whether later
// payloads of that Go type need no check of their keys, because one has fitted or has caused the warning.
func (w *Watch) Check(ctx context.Context, d Decoded) (keysAreChecked bool) {
	value := reflect.ValueOf(d.Into).Elem()
	t := w.targetOf(value.Type())
	if t.readsNothing {
		return true
	}
	if !t.decodesItself && !utf8.Valid(d.Payload) && !t.warnedOfText.Swap(true) {
		w.log(d).WarnContext(ctx, "payload is not UTF-8: its invalid bytes are replaced")
	}
	if t.keysAreChecked.Load() {
		return true
	}
	fits, hasKeys := t.fits(value, d.Payload)
	if !hasKeys { // {} and null say nothing about the type
		return false
	}
	if !t.keysAreChecked.Swap(true) && !fits {
		w.log(d).WarnContext(ctx, "no key of the payload fits the struct: the handler gets an empty value")
	}
	return true
}

func (w *Watch) targetOf(t reflect.Type) *target {
	found, ok := w.types.Load(t)
	if !ok {
		found, _ = w.types.LoadOrStore(t, newTarget(t))
	}
	return found.(*target)
}

func (w *Watch) log(d Decoded) *slog.Logger {
	log := cmp.Or(w.Logger, slog.Default()).With(slog.String("go_type", reflect.TypeOf(d.Into).Elem().String()),
		slog.String("message_id", fmt.Sprintf("%.255s", d.MessageID)), slog.String("message_type", fmt.Sprintf("%.255s", d.MessageType)))
	if d.MessageID == "" && d.Position != "" {
		return log.With(slog.String("position", fmt.Sprintf("%.255s", d.Position)))
	}
	return log
}

// target is the state of one Go type.
type target struct {
	// keys are the names under which a struct reads its fields. readsNothing is set if it has none.
	keys         []string
	readsNothing bool

	// decodesItself is set for a type that gets the bytes unchanged, such as json.RawMessage.
	decodesItself bool

	keysAreChecked, warnedOfText atomic.Bool
}

func newTarget(t reflect.Type) *target {
	result := &target{}
	t = withoutPointer(t)
	result.decodesItself = reflect.PointerTo(t).Implements(reflect.TypeFor[json.Unmarshaler]())
	if t.Kind() != reflect.Struct || result.decodesItself {
		result.keysAreChecked.Store(true)
		return result
	}
	for _, f := range reflect.VisibleFields(t) {
		tag := f.Tag.Get("json")
		name, _, _ := strings.Cut(tag, ",")
		isFlattened := f.Anonymous && name == "" && withoutPointer(f.Type).Kind() == reflect.Struct
		if (f.IsExported() || f.Anonymous) && tag != "-" && !isFlattened {
			result.keys = append(result.keys, cmp.Or(name, f.Name))
		}
	}
	result.readsNothing = len(result.keys) == 0
	return result
}

// fits reports whether a key of the payload names a field of the struct, and whether the payload has any key.
func (t *target) fits(value reflect.Value, payload []byte) (fits, hasKeys bool) {
	if value = reflect.Indirect(value); value.IsValid() && !value.IsZero() {
		return true, true
	}
	if !bytes.ContainsRune(payload, ':') { // spares a stream of {} the second decoding
		return false, false
	}

	// A fitting key with a zero value, as in {"cents": 0}, also leaves the struct empty.
	var object map[string]json.RawMessage
	_ = json.Unmarshal(payload, &object) // any other value has no keys
	for key := range object {
		if slices.ContainsFunc(t.keys, func(name string) bool { return strings.EqualFold(name, key) }) {
			return true, true
		}
	}
	return false, len(object) > 0
}

func withoutPointer(t reflect.Type) reflect.Type {
	if t.Kind() == reflect.Pointer {
		return t.Elem()
	}
	return t
}
