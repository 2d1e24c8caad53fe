package kafka_test

import (
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/semel-go/semel/transports/transporttest"
)

// A Kafka record holds a CloudEvent in structured mode.
// The message has the event's id, type and data.
func TestSource_StructuredCloudEvent(t *testing.T) {
	t.Parallel()

	eachBroker(t, 1, func(t *testing.T, b *testBundle) {
		require.NoError(t, b.client.ProduceSync(t.Context(), &kgo.Record{
			Topic: b.topic, Value: []byte(`{"specversion":"1.0","id":"7","source":"/shop","type":"paid","data":[1]}`),
			Headers: []kgo.RecordHeader{{Key: "content-type", Value: []byte("application/cloudevents+json")}},
		}).FirstErr())
		r := start(t, b.source(), transporttest.SinkConfig{})
		got := r.take(t, 1)
		settle(got)
		r.stop(t)

		m := got[0].Message
		require.Equal(t, []string{"/shop 7", "paid", "[1]"}, []string{m.ID, m.Type, string(m.Payload)})
		require.Equal(t, m.Origin, m.Envelope.Origin)
	})
}
