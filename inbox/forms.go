package inbox

import (
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox/internal/result"
)

// formOf returns the envelope of a structured CloudEvent if the config identifies
// messages without an id. Such a consumer's records and code rely on the envelope.
func (c *Config) formOf(msg *handler.Message) *handler.Message {
	if msg.Envelope != nil && (c.ID != nil || c.BadID == BadIDPosition && msg.Origin.Position != "") {
		return msg.Envelope
	}
	return msg
}

// formerID is the id of the dead letter that the previous release writes for a structured
// CloudEvent. It is zero for other messages.
func formerID(msg *handler.Message) dedup.ID {
	if msg.Envelope == nil {
		return dedup.ID{}
	}
	return surrogateID(&handler.Message{Origin: msg.Origin, Payload: msg.Envelope.Payload})
}

// unwrapped returns the message of such a dead letter as a source would deliver it.
func unwrapped(msg *handler.Message) *handler.Message {
	event := *msg
	if event.ReadHeaders(); event.Envelope == nil {
		return msg
	}
	event.Key, event.Envelope = msg.Key, msg // its row has that key
	return &event
}

// variantOf is NULL for a custom fingerprint, which is compared across variants.
func (c *Config) variantOf(msg *handler.Message, fingerprint pgtype.Int8) pgtype.Text {
	if msg.Variant == "" || c.Fingerprint != nil && fingerprint != ownNames(msg).fingerprint {
		return pgtype.Text{}
	}
	return pgtype.Text{String: result.Printable(msg.Variant), Valid: true}
}
