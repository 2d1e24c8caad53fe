package handler_test

import (
	"context"
	"encoding/json"
	"net/netip"
	"testing"
	"time"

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

// ownName decodes itself, and reads only the key name.
type ownName struct{ name string }

func (o *ownName) UnmarshalJSON(data []byte) error {
	var read struct{ Name string }
	err := json.Unmarshal(data, &read)
	o.name = read.Name
	return err
}

// change has only pointers, so its handler sees which keys are missing.
type change struct {
	Email  *string
	Secret string `json:"-"`
}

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
	runFitCases(t, []fitCase{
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
	})
}

// A producer sends only the fields that have changed, and the struct reads none of them. If all its fields are
// pointers, the handler sees that, and runs. The other rules still apply.
func TestJSON_StructOfPointers(t *testing.T) {
	t.Parallel()

	const noKey, phone = "no JSON field in the payload matches", `{"phone":"4242"}`
	type Booking booking
	runFitCases(t, []fitCase{
		{name: "OtherKey", h: decodes[change](), payload: phone},
		{name: "Pointer", h: decodes[*change](), payload: phone},
		{name: "List", h: decodes[[]change](), payload: `[{"email":"a"},` + phone + `]`},
		{name: "Embedded", h: decodes[struct{ change }](), payload: phone},
		{name: "EmbeddedPointer", h: decodes[struct{ *Booking }](), payload: phone},

		{name: "OnePlainField", h: decodes[struct {
			change
			Cents int
		}](), payload: phone, refusal: noKey},
		{name: "EmbeddedPlainFields", h: decodes[struct {
			booking
			Email *string
		}](), payload: phone, refusal: noKey},
		{name: "NestedStruct", h: decodes[struct{ Data change }](), payload: phone, refusal: noKey},
		{name: "SliceField", h: decodes[struct{ Emails []string }](), payload: phone, refusal: noKey},
		{name: "Null", h: decodes[change](), payload: `null`, refusal: "is null"},
		{name: "NullInAList", h: decodes[[]change](), payload: `[null]`, refusal: "is null"},
		{name: "Envelope", h: decodes[change](), payload: attributes + `,"data":{"email":"4242"}}`, refusal: "CloudEvent in its envelope"},
		{name: "NotUTF8", h: decodes[change](), payload: "{\"email\":\"\xfc4242\"}", refusal: "is not UTF-8"},
	})
}

// A producer cuts a text in the middle of a character. The payload is refused only if that text affects the value.
func TestJSON_BytesThatAreNotUTF8(t *testing.T) {
	t.Parallel()

	const (
		cut    = "\"4242 \xe2\x82\""
		inNote = `{"id":"p1","name":"Ana","note":` + cut + `}`
		inName = `{"name":` + cut + `}`
		inKey  = `{"id":"p1",` + cut + `:"a"}`
	)
	type address struct {
		ID     string
		Street string `json:"straße"`
	}
	tests := []struct {
		name      string
		h         handler.Func
		payload   string
		isRefused bool
	}{
		{name: "UnreadField", h: decodes[booking](), payload: inNote},
		{name: "UnreadKey", h: decodes[booking](), payload: inKey},
		{name: "UnreadNestedField", h: decodes[struct{ Data *booking }](), payload: `{"data":` + inNote + `}`},
		{name: "UnreadInAList", h: decodes[[]booking](), payload: `[{},` + inNote + `]`},
		{name: "UnreadInAMap", h: decodes[map[string]booking](), payload: `{"a":` + inNote + `}`},
		{name: "UnreadByAnOwnDecoder", h: decodes[ownName](), payload: inNote},
		{name: "BesideARealReplacementCharacter", h: decodes[booking](), payload: `{"id":"� \ufffd","note":` + cut + `}`},
		{name: "BesideALoneSurrogate", h: decodes[booking](), payload: `{"id":"\ud83d","note":` + cut + `}`},
		{name: "BesideRawAndBytes", h: decodes[struct {
			Raw   json.RawMessage
			Bytes []byte
		}](), payload: `{"raw":{"a":1},"bytes":"/w==","note":` + cut + `}`},
		{name: "BesideATime", h: decodes[struct{ At time.Time }](), payload: `{"at":"2026-01-02T03:04:05+05:30","note":` + cut + `}`},
		{name: "BesideANonASCIIKey", h: decodes[address](), payload: `{"straße":"a","note":` + cut + `}`},

		{name: "ReadField", h: decodes[struct{ Note *string }](), payload: inNote, isRefused: true},
		{name: "EmbeddedField", h: decodes[struct{ booking }](), payload: `{"id":` + cut + `}`, isRefused: true},
		{name: "ReadInAList", h: decodes[[]struct{ Name string }](), payload: `[` + inNote + `,` + inName + `]`, isRefused: true},
		{name: "Interface", h: decodes[any](), payload: inNote, isRefused: true},
		{name: "KeyOfAMap", h: decodes[map[string]string](), payload: inKey, isRefused: true},
		{name: "RawField", h: decodes[struct{ Note json.RawMessage }](), payload: inNote, isRefused: true},
		{name: "ReadByAnOwnDecoder", h: decodes[ownName](), payload: inName, isRefused: true},
		{name: "KeyOfAField", h: decodes[[]address](), payload: "[{\"id\":\"p1\",\"stra\xdfe\":\"4242\"}]", isRefused: true},
		{name: "KeyOfAFieldWithAnEscape", h: decodes[address](), payload: "{\"id\":\"p1\",\"\\u0073tra\xdfe\":\"4242\"}", isRefused: true},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			var refusal string
			if tt.isRefused {
				refusal = "is not UTF-8"
			}
			requireRefusal(t, refusal, tt.h(t.Context(), nil, &handler.Message{Payload: []byte(tt.payload)}))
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

type transfer struct {
	ID    string `json:"id"`
	Cents int    `json:"amount_cents"`
}

type fitCase struct {
	name    string
	h       handler.Func
	payload string
	refusal string
}

func runFitCases(t *testing.T, tests []fitCase) {
	t.Helper()
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			requireRefusal(t, tt.refusal, tt.h(t.Context(), nil, &handler.Message{Payload: []byte(tt.payload)}))
		})
	}
}

// A struct reads only data, and the producer has renamed the keys in it. The payload is refused if it leaves the
// whole value empty. Foreign keys in a nested struct are ordinary beside a value that was read.
func TestJSON_NestedKeysAreRenamed(t *testing.T) {
	t.Parallel()

	const noKey, renamed = `matches the struct of field "Data"`, `{"data":{"sum":4242}}`
	type event struct {
		ID   string
		Data transfer
	}
	runFitCases(t, []fitCase{
		{name: "Renamed", h: decodes[event](), payload: renamed, refusal: noKey},
		{name: "Deeper", h: decodes[struct{ Event event }](), payload: `{"event":` + renamed + `}`, refusal: noKey},
		{name: "InAList", h: decodes[[]*event](), payload: `[{"id":"a"},` + renamed + `]`, refusal: "element 1: "},
		{name: "UnexportedFields", h: decodes[struct{ Data struct{ sum int } }](), payload: renamed, refusal: noKey},

		{name: "BesideAnID", h: decodes[event](), payload: `{"id":"e1","data":{"sum":1}}`},
		{name: "RealZero", h: decodes[event](), payload: `{"data":{"sum":1,"amount_cents":0}}`},
		{name: "NoKeys", h: decodes[event](), payload: `{"data":{}}`},
		{name: "Null", h: decodes[event](), payload: `{"data":null}`},
		{name: "Pointer", h: decodes[struct {
			ID   string
			Data *transfer
		}](), payload: renamed},
		{name: "OnlyPointers", h: decodes[struct{ Data change }](), payload: renamed},
		{name: "EmptyStruct", h: decodes[struct{ Data struct{} }](), payload: renamed},
		{name: "OwnDecoder", h: decodes[struct{ Data selfDecoding }](), payload: renamed},
	})
}

// A producer spells a key in another style, and the id still fits. The payload is refused if a field with a tag
// stays without its value for that reason.
func TestJSON_KeyInAnotherSpelling(t *testing.T) {
	t.Parallel()

	const field, camel = `field "amount_cents"`, `{"id":"p1","amountCents":4242}`
	type tree struct {
		transfer
		Parts []tree
	}
	runFitCases(t, []fitCase{
		{name: "CamelCase", h: decodes[transfer](), payload: camel, refusal: field},
		{name: "Hyphen", h: decodes[*transfer](), payload: ` { "Amount\u002dCents" : 4242 , "id" : "p1" } `, refusal: field},
		{name: "Nested", h: decodes[struct{ Data *transfer }](), payload: `{"a":[{"b":"]}"},-1e3,true],"data":` + camel + `}`, refusal: field},
		{name: "InAList", h: decodes[[]transfer](), payload: `[{"amount_cents":1},` + camel + `]`, refusal: field},
		{name: "InAMap", h: decodes[map[string][]transfer](), payload: `{"4242":[` + camel + `]}`, refusal: field},
		{name: "Recursive", h: decodes[tree](), payload: `{"amount_cents":1,"parts":[{"parts":[` + camel + `]}]}`, refusal: field},
		{name: "OnlyPointers", h: decodes[struct {
			Cents *int `json:"amount_cents"`
		}](), payload: camel, refusal: field},

		{name: "BothSpellings", h: decodes[transfer](), payload: `{"amountCents":1,"_id":1,"AMOUNT_CENTS":0,"id":null}`},
		{name: "Absent", h: decodes[transfer](), payload: `{"id":"p1"}`},
		{name: "InAnUnreadPart", h: decodes[transfer](), payload: `{"id":"p1","before":` + camel + `}`},
		{name: "BeyondAnArray", h: decodes[[1]transfer](), payload: `[{},` + camel + `]`},
		{name: "Untagged", h: decodes[struct {
			transfer
			CreatedAt time.Time
		}](), payload: `{"id":"p1","created_at":1}`},
		{name: "KeyOfAnotherField", h: decodes[struct {
			transfer
			Former int `json:"amountCents"`
		}](), payload: camel},
		{name: "OwnDecoder", h: decodes[struct{ Data selfDecoding }](), payload: `{"data":` + camel + `}`},
	})
}

// A document of MongoDB has the key _id, and lacks the optional field id. Beside a pointer, which shows the
// handler that its key is missing, a leading underscore makes another name.
func TestJSON_KeyWithLeadingUnderscore(t *testing.T) {
	t.Parallel()

	type document struct {
		ID      *string `json:"id"`
		Version *int    `json:"__v"`
		Cents   *int    `json:"amount_cents"`
	}
	runFitCases(t, []fitCase{
		{name: "InThePayload", h: decodes[document](), payload: `{"_id":"65f0","amount_cents":1}`},
		{name: "InTheTag", h: decodes[document](), payload: `{"v":1,"_v":1,"amount_cents":1}`},

		{name: "BesideAMisspelling", h: decodes[document](), payload: `{"_id":"65f0","amountCents":4242}`, refusal: `field "amount_cents"`},
		{name: "Trailing", h: decodes[document](), payload: `{"id_":"4242"}`, refusal: `field "id"`},
		{name: "InBoth", h: decodes[document](), payload: `{"__v_":4242}`, refusal: `field "__v"`},
		{name: "NoPointer", h: decodes[booking](), payload: `{"_id":"4242","cents":1}`, refusal: `field "id"`},
		{name: "InAnEmbeddedPointer", h: decodes[struct{ *booking }](), payload: `{"_id":"4242"}`, refusal: `field "id"`},
	})
}

// A payment arrives in the envelope of SNS or EventBridge, whose own Type or id fits the struct.
// The handler runs only if it reads the envelope's content, or if the envelope has none.
func TestJSON_EnvelopesOfAWS(t *testing.T) {
	t.Parallel()

	const (
		sns         = `{"Type":"Notification","MessageId":"m1","TopicArn":"arn:aws:sns:eu-west-1:1:t","Message":"{\"cents\":4242}"}`
		eventBridge = `{"version":"0","id":"e1","detail-type":"paid","source":"shop","detail":{"amount_cents":4242}}`
	)
	runFitCases(t, []fitCase{
		{name: "SNS", h: decodes[struct{ Type, Cents string }](), payload: sns, refusal: "UnwrapSNS"},
		{name: "EventBridge", h: decodes[transfer](), payload: eventBridge, refusal: "UnwrapEventBridge"},
		{name: "InAList", h: decodes[[]transfer](), payload: "[" + eventBridge + "]", refusal: "UnwrapEventBridge"},

		{name: "FieldForMessage", h: decodes[struct{ Message string }](), payload: sns},
		{name: "FieldForDetail", h: decodes[struct{ Detail transfer }](), payload: eventBridge},
		{name: "ScheduledEvent", h: decodes[struct{ ID string }](), payload: `{"id":"e1","detail-type":"Scheduled Event","detail":{ }}`},
		{name: "OwnDetailAndMessage", h: decodes[transfer](), payload: `{"id":"p1","detail":"detail-type","Message":"TopicArn"}`},
		{name: "QuotedEnvelope", h: decodes[transfer](), payload: `{"id":"p1","cause":` + eventBridge + `}`},
	})
}

// encoding/json does not promote the fields of an embedded struct with a tag, and drops an ambiguous field.
// A payload with only such keys fits no field.
func TestJSON_EmbeddedStructs(t *testing.T) {
	t.Parallel()

	const noKey = "no JSON field in the payload matches"
	type (
		Left   struct{ Sum, Fee int }
		Right  struct{ Sum int }
		Tagged struct {
			Other int `json:"Sum"`
		}
		named struct {
			Left `json:"left"`
		}
		ambiguous struct {
			Left
			Right
		}
	)
	runFitCases(t, []fitCase{
		{name: "WithATag", h: decodes[named](), payload: `{"sum":4242}`, refusal: noKey},
		{name: "Ambiguous", h: decodes[ambiguous](), payload: `{"sum":4242}`, refusal: noKey},

		{name: "UnderItsTag", h: decodes[named](), payload: `{"left":{"sum":0}}`},
		{name: "BesideAnAmbiguousField", h: decodes[ambiguous](), payload: `{"fee":0}`},
		{name: "TagWins", h: decodes[struct {
			Left
			Tagged
		}](), payload: `{"sum":0}`},
		{name: "OuterFieldWins", h: decodes[struct {
			ambiguous
			Sum int
		}](), payload: `{"sum":0}`},
		{name: "HiddenOnlyInGo", h: decodes[struct {
			Right
			Sum int `json:"total"`
		}](), payload: `{"sum":0}`},
	})
}

// A struct's fields are all unexported, so each payload would leave it empty. That shows at the start.
func TestJSON_UnexportedFields(t *testing.T) {
	t.Parallel()

	type private struct{ cents int } //nolint:unused // JSON cannot set it
	for _, build := range []func() handler.Func{
		decodes[private], decodes[*private], decodes[[]private], decodes[map[string]*private], decodes[struct{ private }],
	} {
		require.Panics(t, func() { build() })
	}
	for _, build := range []func() handler.Func{
		decodes[struct{}], decodes[map[string]struct{}], decodes[ownName], decodes[time.Time], decodes[netip.Addr], decodes[struct {
			private
			ID string
		}],
	} {
		require.NotPanics(t, func() { build() })
	}
}

// The checks walk each payload that encoding/json accepts. They must end, and must not panic.
func FuzzJSON_Checks(f *testing.F) {
	type node struct {
		transfer
		Data  struct{ Sum int }
		Parts [1]*node
		Named map[string][]node
	}
	f.Add([]byte(`[{"id":"\\","data":{"a":[1,{"b":"}"}]},"parts":[null,2],"named":{"a":[{"amountCents":1}]},"detail-type":1,"detail":{}}]`))
	h := decodes[[]node]()
	f.Fuzz(func(t *testing.T, payload []byte) {
		require.Error(t, h(t.Context(), nil, &handler.Message{Payload: payload}))
	})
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
