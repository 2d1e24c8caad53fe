package typed

import (
	"bytes"
	"encoding/json"
	"fmt"
	"reflect"
)

// HasUnmarshalerAlone reports whether a type within t has an unmarshaler, but no marshaler. [CheckFields] accepts
// such a type, because only a value shows whether it decodes its own JSON: see [DecodeUnchanged].
func HasUnmarshalerAlone(t reflect.Type) bool {
	places := visited{}
	_ = places.check(place{typ: t, isAddressable: true}) // CheckFields reports the error
	for p := range places {
		if findMethod(p.typ, unmarshalerOf) != nil && findMethod(p.typ, marshalerOf) == nil {
			return true
		}
	}
	return false
}

// DecodeUnchanged decodes the JSON of a T, and fails unless the result has the same JSON. For example, an
// unmarshaler that reads 12.50 as 1250 cents turns the stored 1250 into 125000. The error quotes no value.
func DecodeUnchanged[T any](encoded []byte) (value T, err error) {
	if json.Unmarshal(encoded, &value) == nil {
		if again, err := json.Marshal(&value); err == nil && bytes.Equal(again, encoded) {
			return value, nil
		}
	}
	return value, fmt.Errorf("%s does not decode its own JSON to the same value: each UnmarshalJSON or UnmarshalText in it needs a matching marshaler",
		reflect.TypeFor[T]())
}
