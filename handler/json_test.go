package handler_test

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
)

type order struct {
	ID       int64          `json:"id"`
	Name     string         `json:"name"`
	Quoted   int            `json:"quoted,string"`
	PaidAt   time.Time      `json:"paid_at"`
	Blob     []byte         `json:"blob"`
	Lines    map[string]int `json:"lines"`
	Customer struct {
		Age uint8 `json:"age"`
	} `json:"customer"`
	Card card `json:"card"`
}

// card quotes invalid input in its error, as many types do.
type card string

func (c *card) UnmarshalText(text []byte) error {
	if !bytes.HasPrefix(text, []byte("tok_")) {
		return fmt.Errorf("card %q is not a token", text)
	}
	*c = card(text)
	return nil
}

func TestJSON_PassesValue(t *testing.T) {
	t.Parallel()

	msg := &handler.Message{ID: "evt_1", Payload: []byte(`{"id":42,"unknown":true}`)}
	h := handler.JSON(func(_ context.Context, _ pgx.Tx, o order, m *handler.Message) error {
		require.Equal(t, order{ID: 42}, o)
		require.Same(t, msg, m)
		return errCause
	})

	require.Equal(t, errCause, h(t.Context(), nil, msg), "its error passes untouched")
}

// Two structs have a field of one name, and only the other one has the option string. The error must not ask for quotes.
func TestJSON_SameNameWithAndWithoutQuotes(t *testing.T) {
	t.Parallel()

	type invoice struct {
		ID       int64 `json:"id"`
		Customer struct {
			ID int64 `json:"id,string"`
		} `json:"customer"`
	}
	h := handler.JSON(func(context.Context, pgx.Tx, invoice, *handler.Message) error { return nil })

	require.ErrorContains(t, h(t.Context(), nil, &handler.Message{Payload: []byte(`{"id":"42"}`)}), "a JSON string where")
}

// Each message gets a new value. A reused map would keep earlier entries.
func TestJSON_ValuesAreNotShared(t *testing.T) {
	t.Parallel()

	var last map[string]int
	h := handler.JSON(func(_ context.Context, _ pgx.Tx, value map[string]int, _ *handler.Message) error {
		last = value
		return nil
	})
	require.NoError(t, h(t.Context(), nil, &handler.Message{Payload: []byte(`{"a":1}`)}))
	require.NoError(t, h(t.Context(), nil, &handler.Message{Payload: []byte(`{"b":2}`)}))

	require.Equal(t, map[string]int{"b": 2}, last)
}

func TestJSON_Undecodable(t *testing.T) {
	t.Parallel()

	const into = "of JSON into handler_test.order: payload cannot be decoded: "
	tests := []struct {
		name    string
		payload string
		want    string
	}{
		{name: "Empty", payload: "", want: "decode 0 bytes " + into + "not JSON at byte 0: the payload is empty; handle or skip empty payloads in a middleware"},
		{name: "TooDeep", payload: strings.Repeat("[", 450_000) + strings.Repeat("]", 450_000), want: "decode 900000 bytes " + into + "nested too deeply at byte 10001"},
		{name: "BracketsInText", payload: `"\"` + strings.Repeat("[", 20_000), want: "decode 20003 bytes " + into + "not JSON at byte 20003"},
		{name: "Cut", payload: `{"id":4`, want: "decode 7 bytes " + into + "not JSON at byte 7"},
		{name: "NotJSON", payload: `secret`, want: "decode 6 bytes " + into + "not JSON at byte 1"},
		{name: "Trailing", payload: `{} secret`, want: "decode 9 bytes " + into + "not JSON at byte 4"},
		{name: "WrongKind", payload: `{"name":4242}`, want: "decode 13 bytes " + into + "a JSON number where field name has type string, at byte 12"},
		{name: "Nested", payload: `{"customer":{"age":4242}}`, want: "decode 25 bytes " + into + "a JSON number where field customer.age has type uint8, at byte 23"},
		{name: "WholeValue", payload: `["secret"]`, want: "decode 10 bytes " + into + "a JSON array where the value has type handler_test.order, at byte 1"},
		{name: "OwnDecoder", payload: `{"card":"4242"}`, want: "decode 15 bytes " + into + "refused by *errors.errorString"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			h := handler.JSON(func(context.Context, pgx.Tx, order, *handler.Message) error {
				return errors.New("the handler ran")
			})

			err := h(t.Context(), nil, &handler.Message{Payload: []byte(tt.payload)})

			require.EqualError(t, err, tt.want)
			require.ErrorIs(t, err, handler.ErrUndecodable)
			require.True(t, handler.IsPermanent(err))
		})
	}
}

// day is a time with a layout of its own.
type day struct{}

func (*day) UnmarshalText(text []byte) error {
	_, err := time.Parse(time.DateOnly, string(text))
	return err
}

// swappedDay passes its input as the layout, which is a common mistake.
type swappedDay struct{}

func (*swappedDay) UnmarshalText(text []byte) error {
	_, err := time.Parse(string(text), time.DateOnly)
	return err
}

// A time in the wrong form was "refused by *time.ParseError", which told the producer nothing.
// The error names the expected form, and never the value.
func TestJSON_NamesTheExpectedForm(t *testing.T) {
	t.Parallel()

	type forms struct {
		order
		Day     day
		Swapped swappedDay
		Amount  json.Number
	}
	h := handler.JSON(func(context.Context, pgx.Tx, forms, *handler.Message) error { return nil })
	const rfc3339 = "a time must be a string in RFC 3339, such as 2006-01-02T15:04:05Z"
	tests := []struct{ name, payload, want string }{
		{"TimeWithoutZone", `{"paid_at":"2031-03-04 05:06:07"}`, rfc3339},
		{"UnixTime", `{"paid_at":1700000000}`, rfc3339},
		{"OwnLayout", `{"day":"secret"}`, "a time must have the form 2006-01-02"},
		{"ValueAsLayout", `{"swapped":"secret"}`, "a time does not have the form that its type requires"},
		{"Base64", `{"blob":"?secret"}`, "bytes must be a string in standard base64, with padding"},
		{"Quoted", `{"quoted":"secret"}`, "a field with the option string must hold a value of its type in quotes"},
		{"Unquoted", `{"quoted":42}`, "a field with the option string must hold a value of its type in quotes"},
		{"Number", `{"amount":"secret"}`, "a json.Number must be a number, with or without quotes"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			err := h(t.Context(), nil, &handler.Message{Payload: []byte(tt.payload)})

			require.EqualError(t, err, fmt.Sprintf("decode %d bytes of JSON into handler_test.forms: payload cannot be decoded: %s", len(tt.payload), tt.want))
		})
	}
}

func TestJSON_NilHandler(t *testing.T) {
	t.Parallel()

	require.Panics(t, func() { handler.JSON[order](nil) })
}

// FuzzJSON checks that errors never quote the payload. Errors are logged and
// stored, and payloads may hold card numbers.
func FuzzJSON(f *testing.F) {
	const marker = "424242424242" // a number, a word, a key
	for _, around := range [][2]string{
		{``, ``},
		{`"`, `"`},
		{`[`, `]`},
		{`{"id":"`, `"}`},
		{`{"id":1`, `.5}`},
		{`{"name":`, `}`},
		{`{"`, `":1}`},
		{`{"lines":{"`, `":"x"}}`},
		{`{"lines":{"x":"`, `"}}`},
		{`{"quoted":"`, `x"}`},
		{`{"paid_at":"`, `"}`},
		{`{"blob":"`, `?"}`},
		{`{"card":"`, `"}`},
		{`{"customer":{"age":`, `}}`},
		{`{"\\\"`, `\u0041":{"id":0}}`},
		{`{"id":1}`, ``},
		{`{"id":1e`, `}`},
	} {
		f.Add([]byte(around[0]), []byte(around[1]))
	}
	handlers := []handler.Func{
		handler.JSON(func(context.Context, pgx.Tx, order, *handler.Message) error { return nil }),
		handler.JSON(func(context.Context, pgx.Tx, map[string]order, *handler.Message) error { return nil }),
		handler.JSON(func(context.Context, pgx.Tx, map[uint8]int8, *handler.Message) error { return nil }),
		handler.JSON(func(context.Context, pgx.Tx, any, *handler.Message) error { return nil }),
		handler.JSON(func(context.Context, pgx.Tx, *json.Number, *handler.Message) error { return nil }),
	}
	f.Fuzz(func(t *testing.T, before, after []byte) {
		payload := append(append(bytes.Clone(before), marker...), after...)
		for _, h := range handlers {
			err := h(t.Context(), nil, &handler.Message{Payload: payload})
			if err == nil {
				continue
			}
			require.False(t, strings.Contains(err.Error(), marker), "the error shows the payload: %s", err)
			require.ErrorIs(t, err, handler.ErrUndecodable)
			require.True(t, handler.IsPermanent(err))
		}
	})
}
