package handler_test

import (
	"context"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
)

// A producer sends JSON with a byte order mark. It is decoded, and the mark counts in an error's position.
func TestJSON_ByteOrderMark(t *testing.T) {
	t.Parallel()

	var got []int
	h := handler.JSON(func(_ context.Context, _ pgx.Tx, value []int, _ *handler.Message) error {
		got = value
		return nil
	})

	require.NoError(t, h(t.Context(), nil, &handler.Message{Payload: []byte("\ufeff[7]")}))
	require.Equal(t, []int{7}, got)
	require.ErrorContains(t, h(t.Context(), nil, &handler.Message{Payload: []byte("\ufeff[x")}), "at byte 5")
}

// A JSON handler gets a tombstone, or a payload in another format. The error adds what the message
// declares or what is certain of its bytes, with the remedy. It guesses no format.
func TestJSON_Formats(t *testing.T) {
	t.Parallel()

	const (
		convert     = "convert it to plain UTF-8 in the producer or in a middleware"
		deserialize = "decode it with its deserializer in a handler.Func"
		notUTF8     = "the payload is not UTF-8; " + convert + ", or " + deserialize
	)
	h := handler.JSON(func(context.Context, pgx.Tx, map[string]int, *handler.Message) error { return nil })
	tests := []struct {
		name   string
		msg    handler.Message
		ending string
	}{
		{name: "Tombstone", ending: "Kafka tombstone; add the middleware handler.Tombstones"},
		{name: "Empty", msg: handler.Message{Payload: []byte{}}, ending: "empty; handle or skip empty payloads in a middleware"},
		{name: "UTF16", msg: handler.Message{Payload: []byte("\xff\xfe{\x00}\x00")}, ending: notUTF8},
		{name: "Gzip", msg: handler.Message{Payload: []byte("\x1f\x8b\x08\x00")}, ending: notUTF8},
		{name: "DeclaredEncoding", msg: handler.Message{Payload: []byte("\x0b\x01\x80"), Headers: texts("Content-Encoding", "br")}, ending: `declared as "br"; ` + convert},
		{name: "DeclaredType", msg: handler.Message{Payload: []byte("\x08\x96\x01"), ContentType: "application/x-protobuf"}, ending: `x-protobuf"; ` + deserialize},
		{name: "DeclaredAsJSON", msg: handler.Message{Payload: []byte("{x"), ContentType: "application/json"}, ending: "not JSON at byte 2"},
		{name: "SchemaRegistry", msg: handler.Message{Payload: []byte("\x00\x00\x00\x00\x07{}")}, ending: "not JSON at byte 1"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			err := h(t.Context(), nil, &tt.msg)

			require.ErrorIs(t, err, handler.ErrUndecodable)
			require.True(t, handler.IsPermanent(err))
			require.True(t, strings.HasSuffix(err.Error(), tt.ending), "%v", err)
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
