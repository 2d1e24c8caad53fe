package inbox

import (
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox/internal/attempt"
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

// noteVariant limits comparisons to the message's variant. A custom fingerprint is
// compared across variants.
func (in *Inbox) noteVariant(id *attempt.Identity, msg *handler.Message) {
	if msg.Variant != "" && (in.cfg.Fingerprint == nil || id.Fingerprint == ownNames(msg).fingerprint) {
		in.shared.variants.Note(id, result.Printable(msg.Variant))
	}
}
