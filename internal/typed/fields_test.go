package typed_test

import (
	"encoding/json"
	"math/big"
	"net/netip"
	"reflect"
	"testing"
	"time"

	"github.com/google/uuid"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/typed"
)

type (
	hiddenCents struct {
		Currency string
		cents    int64 //nolint:unused // the check must find it
	}
	plainBase  struct{ ID string }
	SecondBase struct{ ID string }
	treeNode   struct {
		Children []treeNode
		ByName   map[string]*treeNode
	}
	SelfEmbedding struct {
		*SelfEmbedding
		ID string
	}

	// onlyEncoded has no unmarshaler, and onlyDecoded no marshaler.
	onlyEncoded       int
	onlyDecoded       struct{ ID string }
	onlyDecodedHidden struct{ id string }

	onlyTime  struct{ time.Time }
	timeAndID struct {
		time.Time
		ID string
	}

	// ownMethods and genericMethods replace the methods of the time that they embed.
	ownMethods struct {
		time.Time
		ID string
	}
	genericMethods[T any] struct {
		time.Time
		Value T
	}
)

func (onlyEncoded) MarshalText() ([]byte, error) { return nil, nil }
func (*onlyDecoded) UnmarshalJSON([]byte) error  { return nil }

func (d *onlyDecodedHidden) UnmarshalJSON(text []byte) error { return json.Unmarshal(text, &d.id) }

func (ownMethods) MarshalJSON() ([]byte, error)        { return nil, nil }
func (*ownMethods) UnmarshalJSON([]byte) error         { return nil }
func (genericMethods[T]) MarshalJSON() ([]byte, error) { return nil, nil }
func (*genericMethods[T]) UnmarshalJSON([]byte) error  { return nil }

// Types whose values survive encoding/json are accepted, although some resemble those that do not.
func TestCheckFields_Accepts(t *testing.T) {
	t.Parallel()

	tests := map[string]any{
		"Scalar":      "",
		"EmptyStruct": struct{}{},
		"Pointer":     &plainBase{},
		"Recursive":   treeNode{},
		"LibraryTypes": struct {
			At     time.Time
			ID     uuid.UUID
			Raw    json.RawMessage
			Amount big.Int
			Bytes  []byte
		}{},
		"IgnoredFields": struct {
			Done   chan int    `json:"-"`
			Money  hiddenCents `json:"-"`
			hidden int         `json:"-"`
			_      int
		}{},
		"EmbeddedUnexportedStruct": struct{ plainBase }{},
		"EmbeddedPointer":          struct{ *SecondBase }{},
		"MapKeys":                  map[netip.Addr]map[int]map[string]*big.Int{},
		"SliceInMap":               map[string][]big.Int{},
		"UnmarshalerAlone":         onlyDecoded{},
		"WrapperOfTime":            onlyTime{},
		"OwnMethods":               ownMethods{},
		"OwnGenericMethods":        genericMethods[int]{},
	}
	for name, value := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			require.NoError(t, typed.CheckFields(reflect.TypeOf(value)))
		})
	}
}

// Each of these types would lose or change a value on its way through encoding/json. The error names the place.
func TestCheckFields_Refuses(t *testing.T) {
	t.Parallel()

	twoKeys := reflect.StructOf([]reflect.StructField{
		{Name: "Net", Type: reflect.TypeFor[int](), Tag: `json:"cents"`},
		{Name: "Gross", Type: reflect.TypeFor[int](), Tag: `json:"cents"`},
	})
	tests := []struct {
		name  string
		value any
		want  string
	}{
		{name: "Unexported", value: hiddenCents{}, want: "field cents is unexported"},
		{name: "Nested", value: struct{ Lines []map[string]*[2]hiddenCents }{}, want: "field Lines: field cents is unexported"},
		{name: "Embedded", value: struct{ hiddenCents }{}, want: "field cents is unexported"},
		{name: "UnexportedWithUnmarshaler", value: onlyDecodedHidden{}, want: "field id is unexported"},
		{name: "EmbeddedUnexportedPointer", value: struct{ *plainBase }{}, want: "pointer to an unexported struct"},
		{name: "EmbeddedInItself", value: SelfEmbedding{}, want: "embeds a struct in itself"},
		{name: "DuplicateKey", value: reflect.Zero(twoKeys).Interface(), want: `shares the JSON key "cents"`},
		{name: "ConflictingEmbedded", value: struct {
			plainBase
			SecondBase
		}{}, want: `shares the JSON key "ID"`},
		{name: "Shadowed", value: struct {
			plainBase
			ID int
		}{}, want: `shares the JSON key "ID"`},
		{name: "MarshalerAlone", value: struct{ State onlyEncoded }{}, want: "none that decodes"},
		{name: "PointerMarshalerInMap", value: map[string]struct{ Sum big.Int }{}, want: "pointer receiver"},
		{name: "PromotedMarshaler", value: timeAndID{}, want: "field ID would be lost"},
		{name: "PromotedTwice", value: struct{ timeAndID }{}, want: "field ID would be lost"},
		{name: "PromotedUnmarshaler", value: struct {
			onlyDecoded
			Cents int
		}{}, want: "field Cents would be lost"},
		{name: "PromotedFromPointer", value: struct{ *big.Int }{}, want: "is nil when JSON calls"},
		{name: "Any", value: map[string]any{}, want: "is an interface"},
		{name: "Error", value: struct{ Err error }{}, want: "field Err: error is an interface"},
		{name: "Channel", value: struct{ Done chan int }{}, want: "no form for chan int"},
		{name: "Function", value: struct{ Do func() }{}, want: "no form for func()"},
		{name: "FloatKey", value: map[float64]int{}, want: "the keys of"},
		{name: "KeyWithMarshalerAlone", value: map[onlyEncoded]int{}, want: "the keys of"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			require.ErrorContains(t, typed.CheckFields(reflect.TypeOf(tt.value)), tt.want)
		})
	}
}
