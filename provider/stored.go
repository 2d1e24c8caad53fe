package provider

import (
	"bytes"
	"context"
	"encoding"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"time"

	"github.com/semel-go/semel/internal/display"
	"github.com/semel-go/semel/internal/typed"
)

// The ledger stores the encoded result, and not the response, which may hold a secret. Then must get the same
// value in the attempt that has made the call, and in a later one that has only the stored bytes.

// maxSample bounds the sample of a result in an error, in bytes.
const maxSample = 300

// storedType converts the results of a call to and from their stored form. It is safe for concurrent use.
type storedType[R any] struct {
	*resultType[R]

	// isPlain reports that encoding/json handles R without any method of the user's.
	isPlain bool

	// zero is the stored form of a result without any values.
	zero []byte
}

// kept is a result, and the bytes from which a later attempt would get the same value.
type kept[R any] struct {
	result R
	stored []byte
}

func newStoredType[R any]() (*storedType[R], error) {
	typ := reflect.TypeFor[R]()
	if err := typed.CheckFields(typ); err != nil {
		return nil, fmt.Errorf("its result %w", err)
	}
	results, err := newResultType[R]()
	if err != nil {
		return nil, err
	}
	if typ.Kind() == reflect.Pointer {
		typ = typ.Elem()
	}
	zero, _ := json.Marshal(reflect.New(typ).Interface()) // a marshaler may refuse the zero value
	return &storedType[R]{resultType: results, isPlain: isPlain(typ, map[reflect.Type]bool{}), zero: zero}, nil
}

// keepDecoded encodes a result that was decoded from a response. Decoding it again would change nothing,
// unless its type has methods for that.
func (t *storedType[R]) keepDecoded(result R) (kept[R], error) {
	if !t.isPlain {
		return t.keep(result)
	}
	stored, err := t.encode(&result)
	return kept[R]{result, stored}, err
}

// keepReturned validates and encodes a result that the user's function has returned.
func (t *storedType[R]) keepReturned(result R) (kept[R], error) {
	if value := reflect.ValueOf(&result).Elem(); value.Kind() == reflect.Pointer && value.IsNil() {
		return kept[R]{}, errors.New("it is nil")
	}
	if err := validate(&result); err != nil {
		return kept[R]{}, err
	}
	return t.keep(result)
}

// keep encodes result and decodes it again, which clears a field with the tag json:"-".
func (t *storedType[R]) keep(result R) (k kept[R], err error) {
	k.stored, err = t.encode(&result)
	if err != nil || t.isRaw {
		return kept[R]{result, k.stored}, err
	}
	if !t.isPlain || json.Unmarshal(k.stored, &k.result) != nil {
		k.result, err = typed.DecodeUnchanged[R](k.stored)
	}
	if err == nil && isDeclined(&result) != isDeclined(&k.result) {
		err = fmt.Errorf(`the method Declined of %s depends on a field that is not stored: remove its tag json:"-"`, reflect.TypeFor[R]())
	}
	return k, err
}

func (t *storedType[R]) encode(result *R) ([]byte, error) {
	if raw, isRaw := any(result).(*[]byte); isRaw {
		return *raw, nil
	}
	stored, err := json.Marshal(result)
	if err != nil {
		return nil, fmt.Errorf("it cannot be encoded as JSON: %T", err) // the text of err may quote a value
	}
	return stored, nil
}

// load decodes a stored result. It calls no Validate method, because the call is done.
func (t *storedType[R]) load(ctx context.Context, stored []byte) (result R, err error) {
	if !t.isRaw && len(stored) > 0 && bytes.Equal(stored, t.zero) { // with omitempty, that may be {}
		if json.Unmarshal(stored, &result) == nil {
			return result, nil
		}
	}
	return t.decode(ctx, stored)
}

// checkRenamed refuses a stored result that seems to belong to another type, or to this one before a field was
// renamed. Then would otherwise get a zero in that field. load must have accepted the result.
func (t *storedType[R]) checkRenamed(stored []byte) error {
	if t.isIgnored || t.isRaw {
		return nil
	}
	if missingKey, isRenamed := t.target.Renamed(bytes.TrimPrefix(stored, byteOrderMark)); isRenamed {
		return fmt.Errorf("it lacks the key %q, and has a key that %s lacks, as after a rename", missingKey, reflect.TypeFor[R]())
	}
	return nil
}

// advice tells an operator which result to enter. It is empty if the call needs no particular one.
func (t *storedType[R]) advice() string {
	if t.isIgnored || t.isRaw {
		return ""
	}
	text := fmt.Sprintf("; with -done, pass -result FILE with the JSON of %s", reflect.TypeFor[R]())
	if t.isStruct && len(t.zero) > 0 {
		text += ", in the form " + display.Cut(string(t.zero), maxSample)
	}
	return text
}

// isPlain reports whether no type within t decodes itself, except those of the standard library that are known
// to decode their own JSON. seen ends the search in a recursive type.
func isPlain(t reflect.Type, seen map[reflect.Type]bool) bool {
	if seen[t] || t == reflect.TypeFor[time.Time]() || t == reflect.TypeFor[json.RawMessage]() {
		return true
	}
	seen[t] = true

	pointer := reflect.PointerTo(t)
	_, decodesFromStream := pointer.MethodByName("UnmarshalJSONFrom") // since Go 1.27
	if decodesFromStream || pointer.Implements(reflect.TypeFor[json.Unmarshaler]()) || pointer.Implements(reflect.TypeFor[encoding.TextUnmarshaler]()) {
		return false
	}
	switch t.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Array:
		return isPlain(t.Elem(), seen)
	case reflect.Map:
		return isPlain(t.Key(), seen) && isPlain(t.Elem(), seen)
	case reflect.Struct:
		for f := range t.Fields() {
			if !isPlain(f.Type, seen) {
				return false
			}
		}
	}
	return true
}
