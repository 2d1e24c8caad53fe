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

// setVariant adds the message's variant to the text of its record, where
// dedup.Seen reads it. The fingerprint cannot hold it: earlier releases compare
// that number. A custom fingerprint is compared across variants.
func setVariant(id *attempt.Identity, msg *handler.Message) {
	if msg.Variant != "" && id.Text.Valid && id.Fingerprint == ownNames(msg).fingerprint {
		id.Variant = result.Printable(msg.Variant)
		id.Text.String += " in variant " + id.Variant
	}
}
