package inbox

import (
	"context"
	"log/slog"

	"github.com/semel-go/semel/dedup"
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

// noteVariant limits comparisons to the message's variant. A custom fingerprint is
// compared across variants.
func (in *Inbox) noteVariant(id *attempt.Identity, msg *handler.Message) {
	if msg.Variant != "" && (in.cfg.Fingerprint == nil || id.Fingerprint == ownNames(msg).fingerprint) {
		in.shared.variants.Note(id, result.Printable(msg.Variant))
	}
}

// warnOfVariant leaves a trace of a differing payload that is skipped without proof.
func (t *task) warnOfVariant(ctx context.Context, res result.Result) {
	if res.AssumedVariant {
		t.log().WarnContext(ctx, "copy with other content is assumed to be another variant", slog.String("variant", result.Printable(t.Message.Variant)))
	}
}
