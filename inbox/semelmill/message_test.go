package semelmill_test

import (
	"testing"
	"time"

	"github.com/ThreeDotsLabs/watermill/message"
	"github.com/stretchr/testify/require"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox"
	"github.com/semel-go/semel/inbox/semelmill"
	"github.com/semel-go/semel/internal/testkit/inboxkit"
)

// asTheExample is the mapping of the middleware that users copied before this module existed. Do not change it.
func asTheExample(m *message.Message) *handler.Message {
	msg := &handler.Message{ID: m.UUID, Payload: m.Payload}
	for name, value := range m.Metadata {
		msg.Headers = append(msg.Headers, handler.Header{Name: name, Value: []byte(value)})
	}
	return msg
}

// A service replaces its copy of the example, and the broker redelivers a message. That must be a duplicate.
func TestMessage_HandledByTheExample(t *testing.T) {
	t.Parallel()

	semelHeaders := message.Metadata{"message-id": "other", "message-type": "order.paid", "message-key": "7"}
	tests := []struct {
		name string
		m    *message.Message
		id   func(*handler.Message) (string, error)
	}{
		{name: "Plain", m: newMessage("a", nil)},
		{name: "SemelHeaders", m: newMessage("a", semelHeaders)},
		{name: "DashedCloudEvent", m: newMessage("", message.Metadata{"ce-specversion": "1.0", "ce-id": "1", "ce-source": "shop", "ce-type": "paid"})},
		{name: "OwnIDWithoutUUID", m: newMessage("", semelHeaders), id: func(msg *handler.Message) (string, error) { return string(msg.Payload), nil }},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()

			describe := func(*message.Message) semelmill.Delivery {
				return semelmill.Delivery{Key: []byte("key"), Time: time.Now(), Redelivered: true}
			}
			b := setup(t, semelmill.Config{Describe: describe}, inbox.Config{ID: tt.id})
			inboxkit.RequireOutcome(t, b.Inbox(t, inboxkit.Effect, inbox.Config{ID: tt.id}), asTheExample(tt.m), handler.Processed)
			b.wrap(nil)
			b.run()

			b.requireAcknowledged(tt.m.Copy())

			require.Equal(t, 1, b.Count(t, `SELECT count(*) FROM effects`))
			require.Empty(t, b.reasons())
		})
	}
}

// The events of a relay have no UUID, and all of them became dead letters bad_id.
func TestMessage_WithoutUUID(t *testing.T) {
	t.Parallel()

	b := setup(t, semelmill.Config{}, inbox.Config{})
	b.wrap(nil)
	b.run()
	event := func(id string) message.Metadata {
		return message.Metadata{"message-id": id, "message-type": "order.paid"}
	}

	b.requireAcknowledged(newMessage("", event("a")))
	b.requireAcknowledged(newMessage("", event("a")))
	b.requireAcknowledged(newMessage("a", event("a")))
	b.requireAcknowledged(newMessage("", event("b")))
	b.requireAcknowledged(newMessage("", nil))

	require.Equal(t, 1, b.Effects(t, "a"))
	require.Equal(t, 1, b.Effects(t, "b"))
	require.Equal(t, []string{"bad_id"}, b.reasons())
}

func TestMessage_Describe(t *testing.T) {
	t.Parallel()

	at := time.Now()
	b := setup(t, semelmill.Config{Describe: func(m *message.Message) semelmill.Delivery {
		return semelmill.Delivery{Key: []byte(m.Metadata.Get("order")), Time: at, Redelivered: true}
	}}, inbox.Config{})
	got := make(chan handler.Message, 1)
	b.wrap(func(m *message.Message) ([]*message.Message, error) {
		got <- *handler.CauseFrom(m.Context()).Message
		return nil, nil
	})
	b.run()

	b.requireAcknowledged(newMessage("a", message.Metadata{"order": "7"}))

	msg := await(t, got)
	require.Equal(t, "7", string(msg.Key))
	require.Equal(t, handler.Origin{Time: at, Redelivered: true}, msg.Origin)
}

func TestMessage_DescribePanics(t *testing.T) {
	t.Parallel()

	b := setup(t, semelmill.Config{Describe: func(*message.Message) semelmill.Delivery { panic("no key at https://keys.example/v1?token=secret") }}, inbox.Config{})
	b.wrap(nil)
	b.run()

	b.requireAcknowledged(newMessage("a", nil))

	require.Equal(t, 1, b.Effects(t, "a"))
	require.True(t, b.log.Has("Config.Describe panicked", "no key at https://keys.example"), b.log.String())
	require.NotContains(t, b.log.String(), "secret")
}
