package semelmill

import (
	"context"
	"log/slog"
	"maps"
	"slices"

	"github.com/ThreeDotsLabs/watermill/message"

	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/internal/redact"
)

// addedTag marks a header that Semel has added: see [handler.Header.Tag].
const addedTag = '+'

// received converts a delivery for the inbox.
//
// Stored ids and fingerprints depend on ID, Type, Payload and Origin.Topic, so their mapping must not change.
// For that reason ReadHeaders gets a copy: it would prefer the header message-id to the UUID, set a type, and
// unwrap a CloudEvent.
func (b *Bridge) received(m *message.Message) *handler.Message {
	msg := &handler.Message{ID: m.UUID, Payload: m.Payload}
	for _, name := range slices.Sorted(maps.Keys(m.Metadata)) {
		msg.Headers = append(msg.Headers, handler.Header{Name: name, Value: []byte(m.Metadata[name])})
	}
	if msg.ID == "" {
		read := handler.Message{Payload: msg.Payload, Headers: slices.Clone(msg.Headers)}
		read.ReadHeaders()
		msg.ID = read.ID
	}
	if b.cfg.Describe != nil {
		b.describe(m, msg)
	}
	return msg
}

// describe survives a panic of Config.Describe. The router would return the message at once, again and again,
// until its broker drops it.
func (b *Bridge) describe(m *message.Message, msg *handler.Message) {
	defer func() {
		if value := recover(); value != nil {
			b.cfg.Logger.ErrorContext(m.Context(), "Config.Describe panicked: the message has no key or time",
				idOf(msg), slog.String("panic", redact.Panic(value)))
		}
	}()
	d := b.cfg.Describe(m)
	msg.Key, msg.Origin.Time, msg.Origin.Redelivered = d.Key, d.Time, d.Redelivered
}

// rebuilt converts the inbox's message for the Watermill handler.
func rebuilt(ctx context.Context, msg *handler.Message) *message.Message {
	m := message.NewMessage(msg.ID, msg.Payload)
	m.SetContext(ctx)
	for _, h := range msg.Headers {
		if h.Tag != addedTag {
			m.Metadata.Set(h.Name, string(h.Value))
		}
	}
	return m
}
