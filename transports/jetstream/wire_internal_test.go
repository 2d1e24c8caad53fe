package jetstream

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
)

// Other programs read the wire format, and a stream compares the hash with that of an earlier release.
func TestEncode_Format(t *testing.T) {
	t.Parallel()

	out, err := encode(&handler.Message{ID: "evt_1", Key: []byte{0, '\n'}, Payload: []byte("{}"), Headers: handler.Headers{
		{Name: "hop", Value: []byte("a")},
		{Name: "hop", Value: []byte(" b")},
		{Name: "hop", Value: []byte("c")},
		{Name: "Nats-Rollup", Value: []byte("all")},
		{Name: "none"},
	}}, "orders.paid")

	require.NoError(t, err)
	require.Equal(t, nats.Header{
		"Nats-Msg-Id":   {"semel-030ece188e89409f2e7283ac1996c6e0226523624f544442719c675e45381376"},
		"message-id":    {"evt_1"},
		"hop":           {"a"},
		"semel-headers": {"hop=+b&hop=c&Nats-Rollup=all&none&message-key=%00%0A"},
	}, out.Header)
}

// No header may reach the server in a form that it would change or obey, and each must arrive whole.
func FuzzWire(f *testing.F) {
	for _, text := range []string{"", " ", "a", "a:b", "a=b&c", "é", "\x00", "\xff", "a\r\nNats-Rollup: all", "nats-x", "Status", "semel-headers"} {
		f.Add(text, "v")
		f.Add("name", text)
	}
	f.Fuzz(func(t *testing.T, name, value string) {
		sent := &handler.Message{ID: "evt_1", Key: []byte(value), Headers: handler.Headers{{Name: name, Value: []byte(value)}}}
		out, err := encode(sent, "orders")
		require.NoError(t, err)

		delete(out.Header, nats.MsgIdHdr)
		for name, values := range out.Header {
			require.Regexp(t, `^[A-Za-z0-9_.-]+$`, name)
			require.NotRegexp(t, `^(?i:nats-)|^Status$`, name)
			require.NotRegexp(t, `^\s|\s$|[\r\n]`, values[0])
		}
		require.ElementsMatch(t, sent.WriteHeaders(), decodeHeaders(out.Header))
	})
}

func TestMessage_UnreadablePackedHeaders(t *testing.T) {
	t.Parallel()

	for _, packed := range []string{"%zz", strings.Repeat("&", 20_000)} {
		m := &nats.Msg{Header: nats.Header{"Nats-Msg-Id": {"evt_1"}, "semel-headers": {packed}}}

		msg := new(SourceConfig).message(m, &nats.MsgMetadata{})

		require.Equal(t, "evt_1", msg.ID)
		require.Equal(t, handler.Headers{{Name: "Nats-Msg-Id", Value: []byte("evt_1")}, {Name: "semel-headers", Value: []byte(packed)}}, msg.Headers)
	}
}

// The inbox stores the hash of a position, which must differ in a recreated stream.
func TestMessage_Position(t *testing.T) {
	t.Parallel()

	meta := &nats.MsgMetadata{Stream: "orders", Sequence: nats.SequencePair{Stream: 7, Consumer: 9}, Timestamp: time.Unix(1, 5)}

	require.Equal(t, "orders/7/1000000005", (&SourceConfig{FallBackToPosition: true}).message(&nats.Msg{}, meta).Origin.Position)
}

func TestEncode_TooManyHeaders(t *testing.T) {
	t.Parallel()

	_, err := encode(&handler.Message{Headers: slices.Repeat(handler.Headers{{}}, 10_001)}, "orders")

	require.ErrorContains(t, err, "10001 headers")
}
