package jetstream_test

import (
	"testing"

	"github.com/nats-io/nats.go"
	natsjs "github.com/nats-io/nats.go/jetstream"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/internal/testkit"
)

// messageOfCopiedLoop is the mapping of a loop that users have copied from a released example. Their databases have
// its ids and fingerprints, so it must not change.
func messageOfCopiedLoop(m natsjs.Msg) *handler.Message {
	msg := &handler.Message{ID: m.Headers().Get(natsjs.MsgIDHeader), Payload: m.Data(), Origin: handler.Origin{Transport: "nats", Topic: m.Subject()}}
	if meta, err := m.Metadata(); err == nil {
		msg.Origin.Time, msg.Origin.Redelivered = meta.Timestamp, meta.NumDelivered > 1
	}
	for name, values := range m.Headers() {
		for _, value := range values {
			msg.Headers = append(msg.Headers, handler.Header{Name: name, Value: []byte(value)})
		}
	}
	msg.ReadHeaders()
	return msg
}

// The copied loop handles a message, but does not acknowledge it. After a deploy the source receives it again.
// Another id would double its effect, and another fingerprint would make it a dead letter.
func TestCopiedLoop_KeepsIDsAndFingerprints(t *testing.T) {
	t.Parallel()

	tests := []struct {
		name, payload    string
		header           nats.Header
		effects, letters int
	}{
		{name: "NatsID", payload: "{}", header: nats.Header{"Nats-Msg-Id": {"1"}}, effects: 1},
		{name: "EmptyPayload", header: nats.Header{"Nats-Msg-Id": {"1"}, "message-type": {"paid"}}, effects: 1},
		{name: "BothIDs", payload: "{}", header: nats.Header{"Nats-Msg-Id": {"1"}, "message-id": {"2"}}, effects: 1},
		{name: "NatsIDAndCloudEvent", payload: "{}", effects: 1, header: nats.Header{
			"Nats-Msg-Id": {"1"}, "ce_specversion": {"1.0"}, "ce_id": {"2"}, "ce_source": {"shop"}, "ce_type": {"paid"},
		}},
		{name: "DashedCloudEvent", payload: "{}", effects: 1, header: nats.Header{
			"ce-specversion": {"1.0"}, "ce-id": {"2"}, "ce-source": {"shop"}, "ce-type": {"paid"},
		}},
		{
			name: "StructuredCloudEvent", effects: 1, header: nats.Header{"content-type": {"application/cloudevents+json"}},
			payload: `{"specversion":"1.0","id":"2","source":"shop","type":"paid","data":{}}`,
		},
		{name: "NoID", payload: "{}", letters: 1},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			b := setup(t, newBroker(t, natsjs.ConsumerConfig{}))
			b.send(t, tt.header, tt.payload)
			consumer, err := b.admin.Consumer(t.Context(), "orders", "shipping")
			require.NoError(t, err)
			m, err := consumer.Next(natsjs.FetchMaxWait(testkit.Timeout))
			require.NoError(t, err)
			in, err := inbox.New(b.Pool, "shipping", effect, inbox.Config{Schema: b.Schema, Workers: 1})
			require.NoError(t, err)
			_, err = in.Process(t.Context(), messageOfCopiedLoop(m))
			require.NoError(t, err)
			require.Equal(t, tt.effects, b.count(t, "effects"))
			require.NoError(t, m.Nak())

			b.replica(t, b.source(), effect)

			b.awaitDrained(t)
			require.Equal(t, tt.effects, b.count(t, "effects"))
			require.Equal(t, tt.letters, b.count(t, "dead_letters"))
		})
	}
}
