package handler_test

import (
	"context"
	"encoding/json"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
)

type booking struct {
	ID     string `json:"id"`
	Cents  int
	Secret string `json:"-"`
}

// selfDecoding may read any key.
type selfDecoding struct{ Cents int }

func (*selfDecoding) UnmarshalJSON([]byte) error { return nil }

func decodes[T any]() handler.Func {
	return handler.JSON(func(context.Context, pgx.Tx, T, *handler.Message) error { return errCause })
}

// encoding/json accepts renamed keys, null and text in Windows-1252, which would book 0 cents or a damaged name.
// The handler runs only for a payload that its type has understood, whatever payloads came before.
func TestJSON_PayloadIsNotUnderstood(t *testing.T) {
	t.Parallel()

	const (
		noKey, null, notUTF8 = "no JSON field in the payload matches", "is null", "is not UTF-8"

		renamed = `{"amount":4242}`
		latin   = "{\"id\":\"M\xfcller 4242\"}"
	)
	ofStruct := decodes[booking]()
	require.Equal(t, errCause, ofStruct(t.Context(), nil, &handler.Message{Payload: []byte(`{"cents":1}`)}))
	tests := []struct {
		name    string
		h       handler.Func
		payload string
		refusal string
	}{
		{name: "RenamedKeys", h: ofStruct, payload: renamed, refusal: noKey},
		{name: "RenamedKeysForAPointer", h: decodes[*booking](), payload: renamed, refusal: noKey},
		{name: "RenamedKeysInAList", h: decodes[[]*booking](), payload: `[null,{"amount":1},{"amount":2}]`, refusal: noKey},
		{name: "RenamedKeysInOneElement", h: decodes[[]booking](), payload: `[{"cents":1},{"amount":4242}]`, refusal: "element 1: " + noKey},
		{name: "NullInAList", h: decodes[[]booking](), payload: `[{"cents":1},null]`, refusal: null},
		{name: "ConnectsEnvelope", h: ofStruct, payload: `{"schema":{},"payload":{"cents":4242}}`, refusal: noKey},
		{name: "KeyWithinAString", h: ofStruct, payload: `{"a":"cents","b":"\\","c":"\",\"cents\":1"}`, refusal: noKey},
		{name: "KeysThatAreNotRead", h: ofStruct, payload: `{"secret":"b","-":1}`, refusal: noKey},
		{name: "Null", h: ofStruct, payload: "\ufeff null\n", refusal: null},
		{name: "NullForAPointer", h: decodes[*booking](), payload: `null`, refusal: null},
		{name: "NullForANumber", h: decodes[int64](), payload: `null`, refusal: null},
		{name: "NullForAnOwnDecoder", h: decodes[selfDecoding](), payload: `null`, refusal: null},
		{name: "Windows1252", h: ofStruct, payload: latin, refusal: notUTF8},
		{name: "Windows1252ForAMap", h: decodes[map[string]any](), payload: latin, refusal: notUTF8},
		{name: "Windows1252ForAnOwnDecoder", h: decodes[selfDecoding](), payload: latin, refusal: notUTF8},

		{name: "FurtherKeys", h: ofStruct, payload: `{"amount":1,"id":"Müller �"}`},
		{name: "NoKeys", h: ofStruct, payload: "\ufeff{ }"},
		{name: "RealZero", h: ofStruct, payload: `{"other":[{"a":"}"}],"CENTS" : 0}`},
		{name: "RealZeroUnderAnEscapedKey", h: ofStruct, payload: `{"\u0063ents":0}`},
		{name: "RealZeroInAList", h: decodes[[]booking](), payload: `[{},{"cents":0}]`},
		{name: "NilPointerInAList", h: decodes[[]*booking](), payload: `[null,{"cents":1}]`},
		{name: "ShortListForAnArray", h: decodes[[2]booking](), payload: `[{"cents":1}]`},
		{name: "LongListForAnArray", h: decodes[[1]booking](), payload: `[{},{"cents":1}]`},
		{name: "RealZeroOfAnEmbeddedField", h: decodes[struct{ booking }](), payload: `{"id":""}`},
		{name: "NilSlice", h: decodes[[]booking](), payload: `null`},
		{name: "NilMap", h: decodes[map[string]int](), payload: `null`},
		{name: "AnyKeyForAMap", h: decodes[map[string]int](), payload: renamed},
		{name: "AnyKeyForAnOwnDecoder", h: decodes[selfDecoding](), payload: renamed},
		{name: "AnyBytesForRaw", h: decodes[json.RawMessage](), payload: latin},
		{name: "NullForRaw", h: decodes[json.RawMessage](), payload: `null`},
		{name: "AnyBytesForAnEmptyStruct", h: decodes[struct{}](), payload: latin},
		{name: "NullForAnEmptyStruct", h: decodes[struct{}](), payload: `null`},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			requireRefusal(t, tt.refusal, tt.h(t.Context(), nil, &handler.Message{Payload: []byte(tt.payload)}))
		})
	}
}

// A structured CloudEvent with another id keeps its envelope, whose own id fits the struct of the data.
// The handler runs only if it reads the event's data, or if the envelope has none.
func TestJSON_CloudEventInItsEnvelope(t *testing.T) {
	t.Parallel()

	const (
		envelope = "CloudEvent in its envelope"
		event    = attributes + `,"data":{"id":"in_1","cents":4242}}`
		inBase64 = attributes + `,"data_base64":"e30="}`
	)
	type withData struct {
		ID   string
		Data booking
	}
	unwrap := handler.JSON(func(ctx context.Context, tx pgx.Tx, e struct{ Data json.RawMessage }, msg *handler.Message) error {
		msg.Payload = e.Data // the content type stays
		return decodes[booking]()(ctx, tx, msg)
	})
	tests := []struct {
		name    string
		h       handler.Func
		payload string
		refusal string
	}{
		{name: "StructOfTheData", h: decodes[booking](), payload: event, refusal: envelope},
		{name: "StructWithoutAFittingKey", h: decodes[struct{ Cents int }](), payload: event, refusal: envelope},
		{name: "Batch", h: decodes[[]booking](), payload: "[" + event + "]", refusal: envelope},
		{name: "DataInBase64", h: decodes[withData](), payload: inBase64, refusal: envelope},

		{name: "FieldForData", h: decodes[withData](), payload: event},
		{name: "FieldForBase64", h: decodes[struct {
			Data []byte `json:"data_base64"`
		}](), payload: inBase64},
		{name: "Map", h: decodes[map[string]any](), payload: event},
		{name: "UnwrappedByMiddleware", h: unwrap, payload: event},
		{name: "EventWithoutData", h: decodes[struct{ ID, Source string }](), payload: attributes + "}"},
		{name: "NoEvent", h: decodes[booking](), payload: `{"cents":1,"data":` + event + `}`},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			for _, contentType := range []string{structuredType, ""} {
				msg := &handler.Message{ID: "of-the-broker", ContentType: contentType, Payload: []byte(tt.payload)}
				msg.ReadHeaders()

				requireRefusal(t, tt.refusal, tt.h(t.Context(), nil, msg))
			}
		})
	}
}

// requireRefusal checks the error of a handler from decodes. Without a refusal, the handler must have run.
func requireRefusal(t *testing.T, refusal string, err error) {
	t.Helper()
	if refusal == "" {
		require.Equal(t, errCause, err)
		return
	}
	require.ErrorIs(t, err, handler.ErrUndecodable)
	require.True(t, handler.IsPermanent(err))
	require.ErrorContains(t, err, refusal)
	require.NotContains(t, err.Error(), "4242", "the error shows the payload")
}

// A healthy payload costs only the allocations of its decoding, also if all its values are zero.
func TestJSON_ChecksAllocateNothing(t *testing.T) { //nolint:paralleltest // AllocsPerRun counts those of all goroutines
	h, ctx := decodes[booking](), t.Context()
	for _, payload := range []string{`{"cents":1}`, `{"other":1,"cents":0}`, `{}`, attributes + "}"} {
		msg := &handler.Message{Payload: []byte(payload)}

		decoding := testing.AllocsPerRun(100, func() { _ = json.Unmarshal(msg.Payload, new(booking)) })

		require.LessOrEqual(t, testing.AllocsPerRun(100, func() { _ = h(ctx, nil, msg) }), decoding, payload)
	}
}
