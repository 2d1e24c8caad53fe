package rabbitmq_test

import (
	"bytes"
	"encoding/binary"
	"log/slog"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/internal/testkit"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/transporttest"
)

// The broker added x-death to large headers, which then exceeded the frame size.
// The source reconnected for ever, and a quorum queue dropped the messages behind it too.
func TestSource_HeadersBeyondFrameSize(t *testing.T) {
	t.Parallel()

	const fillsFrame = 131_072 - 80
	tests := []struct {
		name      string
		queueType string
		ordered   bool
		frameSize int // of the source
		filler    int
	}{
		{name: "Quorum", queueType: amqp.QueueTypeQuorum, filler: fillsFrame},
		{name: "ClassicInOrder", queueType: amqp.QueueTypeClassic, ordered: true, filler: fillsFrame},
		{name: "SmallerFramesThanProducer", queueType: amqp.QueueTypeClassic, frameSize: 8192, filler: 20_000},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			_, err := b.channel.QueueDelete(b.queue, false, false, false)
			require.NoError(t, err)
			b.declare(t, amqp.Table{amqp.QueueTypeArg: tt.queueType})
			expiring, err := b.channel.QueueDeclare("", false, true, true, false,
				amqp.Table{amqp.QueueMessageTTLArg: 0, "x-dead-letter-exchange": "", "x-dead-letter-routing-key": b.queue})
			require.NoError(t, err)
			large := text("large")
			large.Headers = amqp.Table{"filler": strings.Repeat("x", tt.filler)}
			for _, p := range []amqp.Publishing{large, text("second"), text("third")} {
				require.NoError(t, b.channel.PublishWithContext(t.Context(), "", expiring.Name, false, false, p))
			}
			var logged testkit.Log
			config := b.sourceConfig()
			config.Logger, config.Exclusive, config.AMQP.FrameSize = logged.Logger(slog.LevelWarn), tt.ordered, tt.frameSize

			r := run(t, config, transporttest.SinkConfig{Settle: true})

			testkit.Await(t, "all delivered, or a failure", func() bool { return len(r.sink.Arrived()) == 3 || r.source.Stats().LastError != nil })
			require.NoError(t, r.source.Stats().LastError)
			filler, _ := r.sink.Arrived()[0].Headers.First("filler")
			require.Len(t, filler, tt.filler)
			r.stop(t)
			b.requireEmpty(t)
			require.Equal(t, 1, strings.Count(logged.String(), "message headers reach or exceed the frame size"))
			require.Contains(t, logged.String(), "message_id=large")
		})
	}
}

// The client library also closes the connection at headers that it cannot parse, such as
// an array of more than 8,192 elements. The log must not call that an outage.
func TestSource_UnreadableHeaders(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	var network testNetwork
	var logged testkit.Log
	config := b.sourceConfig()
	config.Logger, config.Dial = logged.Logger(slog.LevelWarn), network.dial
	r := run(t, config, transporttest.SinkConfig{Settle: true})
	b.publish(t, text("first"))
	testkit.Await(t, "the source consumes", func() bool { return len(r.sink.Arrived()) == 1 })

	const elements, basicClass, hasHeaders = 8193, 60, 0x2000
	table := binary.BigEndian.AppendUint32([]byte("\x01aA"), elements)
	table = append(table, bytes.Repeat([]byte("V"), elements)...)
	content := append([]byte{0, basicClass}, make([]byte, 2+8)...) // the weight and the body's size
	content = binary.BigEndian.AppendUint16(content, hasHeaders)
	content = append(binary.BigEndian.AppendUint32(content, uint32(len(table))), table...)
	frame := append(binary.BigEndian.AppendUint32([]byte{2, 0, 1}, uint32(len(content))), content...)
	network.each(func(conn *testConn) { _, _ = conn.incoming.Write(append(frame, 0xCE)) })

	testkit.Await(t, "the cause is logged", func() bool { return strings.Contains(logged.String(), "a message has unreadable headers") })
	require.NotContains(t, logged.String(), "unavailable")
}

// A message with unreadable headers returned all prefetched messages at each reconnect,
// until the quorum queue dropped them. Now only that message reaches the delivery limit.
func TestSource_UnreadableHeadersSpareOthers(t *testing.T) {
	t.Parallel()

	nested := amqp.Table{}
	for range 40 {
		nested = amqp.Table{"inner": nested}
	}
	tests := []struct {
		name     string
		headers  amqp.Table
		holdTime time.Duration
	}{
		{name: "LongArray", headers: amqp.Table{"list": make([]any, 8193)}},
		{name: "DeepTableWithoutHold", headers: nested, holdTime: -1},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t)
			_, err := b.channel.QueueDelete(b.queue, false, false, false)
			require.NoError(t, err)
			b.declare(t, amqp.Table{amqp.QueueTypeArg: amqp.QueueTypeQuorum, "x-delivery-limit": 2})
			unreadable := text("unreadable")
			unreadable.Headers = tt.headers
			b.publish(t, unreadable, text("second"), text("third"))
			testkit.Await(t, "the queue has the messages", func() bool { return b.ready(t) == 3 })
			config := b.sourceConfig()
			config.HoldTime = tt.holdTime

			r := run(t, config, transporttest.SinkConfig{})

			var handled []string
			for range 2 {
				d := r.sink.Next(t)
				handled = append(handled, d.Message.ID)
				d.Settled()
			}
			require.ElementsMatch(t, []string{"second", "third"}, handled)

			// Two deliveries in flight show that the prefetch is restored.
			b.publish(t, text("fourth"), text("fifth"))
			r.next(t, "fourth")
			b.nextAfterResends(t, r, "fifth", "fourth")
		})
	}
}
