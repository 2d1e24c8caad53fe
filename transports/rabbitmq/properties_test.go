package rabbitmq_test

import (
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/testkit/services"
	"github.com/semel-go/semel/transports/rabbitmq"
	"github.com/semel-go/semel/transports/transporttest"
)

// A message with AMQP properties and nested headers is received and published again.
// The properties arrive as headers, and everything leaves with its original type.
func TestMessage_PropertiesAndNestedHeaders(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	table := amqp.Table{
		"reply-to": "a user header",
		"one":      []any{int16(1)},
		"nested": amqp.Table{
			"int": int32(7), "bytes": []byte{0, 0xff}, "raw": "\xff", "time": time.Unix(1_700_000_000, 0),
			"list": []any{float32(0.1), 2.0, nil, true, amqp.Table{"price": amqp.Decimal{Scale: 2, Value: 150}}},
		},
	}
	b.publish(t, amqp.Publishing{ContentType: "text/csv", ContentEncoding: "gzip", AppId: "shop", ReplyTo: "answers", Headers: table})
	r := run(t, b.sourceConfig(), transporttest.SinkConfig{})
	d := r.sink.Next(t)
	d.Settled()
	r.stop(t)
	for name, want := range map[string]string{"content-type": "text/csv", "content-encoding": "gzip", "app-id": "shop", "reply-to": "answers"} {
		value, _ := d.Message.Headers.First(name)
		require.Equal(t, want, string(value))
	}

	require.NoError(t, publishOne(t.Context(), b.newPublisher(t, rabbitmq.PublisherConfig{}), &handler.Message{Headers: d.Message.Headers}))
	got, _, err := b.channel.Get(b.queue, true)
	require.NoError(t, err)
	require.Equal(t, []string{"text/csv", "gzip", "shop", "answers"}, []string{got.ContentType, got.ContentEncoding, got.AppId, got.ReplyTo})
	table["content-type"], table["content-encoding"], table["app-id"] = "text/csv", "gzip", "shop"
	require.Equal(t, table, got.Headers)
}

// A structured CloudEvent arrives without message_id, and then with it.
// The first has the event's id and data, and the second stays as it arrived.
func TestMessage_StructuredCloudEvent(t *testing.T) {
	t.Parallel()
	services.Slow(t)

	b := setup(t)
	p := amqp.Publishing{ContentType: "application/cloudevents+json", Body: []byte(`{"specversion":"1.0","id":"7","source":"/shop","type":"paid","data":[1]}`)}
	r := run(t, b.sourceConfig(), transporttest.SinkConfig{})
	b.publish(t, p)
	require.Equal(t, "[1]", string(r.next(t, "/shop 7").Message.Payload))
	p.MessageId = "own"
	b.publish(t, p)
	require.Equal(t, p.Body, r.next(t, "own").Message.Payload)
}
