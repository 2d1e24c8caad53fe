package handler_test

import (
	"context"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
)

// A producer sends JSON with a byte order mark, in UTF-16, or compressed.
// The first is decoded, and the error for the others names the encoding.
func TestJSON_Encodings(t *testing.T) {
	t.Parallel()

	var got []int
	h := handler.JSON(func(_ context.Context, _ pgx.Tx, value []int, _ *handler.Message) error {
		got = value
		return nil
	})
	require.NoError(t, h(t.Context(), nil, &handler.Message{Payload: []byte("\ufeff[7]")}))
	require.Equal(t, []int{7}, got)

	for payload, want := range map[string]string{
		"\xff\xfe[\x00]\x00":            "UTF-16",
		"\xfe\xff\x00[\x00]":            "UTF-16",
		"[\x00]\x00":                    "UTF-16",
		"\x00[\x00]":                    "UTF-16",
		"\xff\xfe\x00\x007\x00\x00\x00": "UTF-32",
		"\x00\x00\x00[\x00\x00\x00]":    "UTF-32",
		"\x1f\x8b\x08\x00":              "gzip",
		"\x78\x9c\x01":                  "deflate",
		"\x28\xb5\x2f\xfd":              "zstd",
		"\x0b\x01\x80":                  `declared as "br"`,
		"\ufeff[x":                      "at byte 5",
	} {
		err := h(t.Context(), nil, &handler.Message{Payload: []byte(payload), Headers: texts("Content-Encoding", "br")})
		require.ErrorIs(t, err, handler.ErrUndecodable)
		require.ErrorContains(t, err, want, "%q", payload)
	}
}

// A JSON handler gets a tombstone, or the bytes of a schema registry or another serializer.
// The error names the format and the remedy.
func TestJSON_Formats(t *testing.T) {
	t.Parallel()

	h := handler.JSON(func(context.Context, pgx.Tx, map[string]int, *handler.Message) error { return nil })
	tests := []struct {
		name           string
		msg            handler.Message
		format, remedy string
	}{
		{name: "Tombstone", format: "tombstone", remedy: "msg.Payload == nil"},
		{name: "Empty", msg: handler.Message{Payload: []byte{}}, format: "empty", remedy: "middleware"},
		{name: "RegistryJSON", msg: handler.Message{Payload: []byte("\x00\x00\x00\x00\x07{}")}, format: "Schema Registry", remedy: "first 5 bytes"},
		{name: "RegistryAvro", msg: handler.Message{Payload: []byte("\x00\x00\x01\x86\xa1\x02a")}, format: "Schema Registry", remedy: "deserializer"},
		{name: "Glue", msg: handler.Message{Payload: []byte("\x03\x00a\x00bcdefghijklmno{}")}, format: "Glue Schema Registry", remedy: "deserializer"},
		{name: "AvroFile", msg: handler.Message{Payload: []byte("Obj\x01\x04")}, format: "Avro", remedy: "handler.Func"},
		{name: "AvroObject", msg: handler.Message{Payload: []byte("\xc3\x01\x04")}, format: "Avro", remedy: "handler.Func"},
		{name: "Java", msg: handler.Message{Payload: []byte("\xac\xed\x00\x05t")}, format: "Java", remedy: "handler.Func"},
		{name: "Declared", msg: handler.Message{Payload: []byte("\x08\x01"), ContentType: "application/x-protobuf"}, format: "x-protobuf", remedy: "handler.Func"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			err := h(t.Context(), nil, &tt.msg)

			require.ErrorIs(t, err, handler.ErrUndecodable)
			require.ErrorContains(t, err, tt.format)
			require.ErrorContains(t, err, tt.remedy)
		})
	}
}

// A producer writes message-version as a binary integer.
// It is read as that number, and non-numeric text gives no version.
func TestReadHeaders_BinaryVersion(t *testing.T) {
	t.Parallel()

	for value, want := range map[string]int64{
		"\x00\x00\x00\x07": 7, "\x00\x00\x001": 49, "\x00\x00\x00\n": 10, "\xff\xff\xff\xfe": -2, "\x01\x00": 256, "\n": 10,
		"\x00\x00\x01\x1f\x71\xfb\x04\xcb": 1234567890123, "\x01\x8b\xcf\xe5\x68\x00": 1700000000000,
		"iABC": 1765884483, "7\x00": 0, "7\t": 0, "None": 0, `"12"`: 0,
		"1234": 1234, "12345678": 12345678, "v1.2": 0, "null": 0, "123\n": 0, strings.Repeat("\x01", 9): 0,
	} {
		msg := handler.Message{Headers: texts("message-version", value)}
		msg.ReadHeaders()
		require.Equal(t, want, msg.Version, "%q", value)
	}
}
