// Package identity finds the id under which a message is claimed, and the fingerprint of its content.
// Its functions do no I/O, and change no message.
//
// An alias is a second id of the same message. A surrogate replaces an unusable id, so that the message
// can still be recorded. A position is the message's place in its broker, such as a Kafka offset.
//
// Ids and fingerprints are stored, so their form must not change. Some code here recognises records
// and dead letters in forms that Semel no longer writes, but that a database may still hold.
package identity

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox/internal/attempt"
	"github.com/semel-go/semel/inbox/internal/result"
	"github.com/semel-go/semel/internal/msgrow"
	"github.com/semel-go/semel/internal/tables/deadletters"
)

// fetchedVariant is the variant in the record of a fetched event. It tells that record from an imported one, which
// has no fingerprint either.
const fetchedVariant = "fetched"

// Rules is the settings of inbox.Config that decide identities. It is safe for concurrent use.
type Rules struct {
	// ID and Fingerprint are user code, which may panic or hang. Either may be nil.
	ID          func(msg *handler.Message) (string, error)
	Fingerprint func(msg *handler.Message) []byte

	// A message with a position may be identified by it: with PositionIfUnusable if it has no usable id, and
	// with PositionIfMissing only if its producer has not even tried to send one.
	PositionIfUnusable, PositionIfMissing bool

	MaxPayload int
	Shadow     bool
}

// Names is a message's id and fingerprint before they are checked and hashed.
type Names struct {
	id, alias   string
	fingerprint pgtype.Int8
	err         error // err is the failure of Config.ID or Config.Fingerprint.

	// asArrived is the fingerprint of a dashed event's Envelope. Earlier releases did not read its headers, and
	// recorded that fingerprint.
	asArrived pgtype.Int8
}

// NeedsUserCode reports whether Config.ID or Config.Fingerprint must run before the message has any identity.
// A stored message needs neither, because its row has both results.
func (r *Rules) NeedsUserCode(it *attempt.Item) bool {
	return it.Row == nil && (r.ID != nil || r.Fingerprint != nil)
}

// RunsUserCode reports whether the identity comes from [Rules.FindNames] and [Rules.FromNames]. Otherwise it
// comes from [Rules.WithoutUserCode].
func (r *Rules) RunsUserCode(it *attempt.Item) bool { return r.NeedsUserCode(it) || r.mayHaveNewID(it) }

// FromNames returns the identity of a message whose user code has run. err is the failure of that code.
func (r *Rules) FromNames(it *attempt.Item, n Names, err error) attempt.Identity {
	n.err = err
	current := r.check(it.Message, n)
	if it.Replay == nil {
		return current
	}
	return r.withNewID(it, current)
}

// WithoutUserCode returns the identity from the message's dead letter, its row or its own fields.
// It is safe for a message that may crash Config.ID or Config.Fingerprint. If the id would have to come from
// Config.ID, the message counts as one without a usable id.
func (r *Rules) WithoutUserCode(it *attempt.Item) attempt.Identity {
	n := IDOnly(it.Message)
	switch {
	case it.Replay != nil:
		e := deadletters.EntryOf(it.Replay)
		return attempt.Identity{ID: e.MessageID, Text: e.Text, Fingerprint: e.Fingerprint, ReusedID: deadletters.ReusedID(it.Replay), Known: true}
	case it.Row != nil:
		reused := deadletters.FindReusedID(it.Message.ID, it.Row.ID, it.Row.Fingerprint)
		return attempt.Identity{ID: it.Row.ID, Text: deadletters.TextOf(it.Message, it.Row.ID), Fingerprint: it.Row.Fingerprint, ReusedID: reused, Known: true}
	case !r.NeedsUserCode(it):
		n = ownNames(it.Message)
	case r.ID != nil: // only a message that has crashed its process too often gets here
		n.err = result.ErrCrashed
	}
	return r.check(it.Message, n)
}

// NewNames returns the names of a message before [Rules.FindNames].
func NewNames(msg *handler.Message) Names {
	return Names{id: msg.ID, fingerprint: pgtype.Int8{Valid: true}}
}

// IDOnly returns the names of a message for which [Rules.FindNames] has not returned.
func IDOnly(msg *handler.Message) Names { return Names{id: msg.ID} }

// ownNames returns the names of a message when the config has no functions for them.
func ownNames(msg *handler.Message) Names {
	content := msg.Stable // the part of the payload that is equal in all copies, if the source knows it
	if content == nil {
		content = msg.Payload
	}
	n := Names{id: msg.ID, alias: msg.AliasID, fingerprint: pgtype.Int8{Int64: dedup.Fingerprint(msg.Type, content), Valid: true}}
	if isDashedEvent(msg) {
		n.asArrived = ownNames(msg.Envelope).fingerprint
	}
	return n
}

// FindNames fills in n with Config.Fingerprint and Config.ID, where these are set. If one of them panics, n
// keeps the earlier results.
func (r *Rules) FindNames(msg *handler.Message, n *Names) (err error) {
	msg = msgrow.AsReceived(msg) // Config.Key must not change an id or a fingerprint
	if r.Fingerprint == nil {
		*n = ownNames(msg)
	} else {
		n.fingerprint = r.customFingerprint(msg)
		if isDashedEvent(msg) {
			n.asArrived = r.customFingerprint(msg.Envelope)
		}
	}
	n.alias = msg.AliasID
	if r.ID == nil {
		return nil
	}
	if n.alias != "" {
		// Config.ID converts the alias like an id. If that fails, the message only loses its alias.
		n.alias, err = r.ID(underAlias(msg))
		if err != nil {
			n.alias = ""
		}
	}
	n.id, err = r.ID(msg)
	return err
}

// customFingerprint hashes the result of Config.Fingerprint. NULL turns the comparison off.
func (r *Rules) customFingerprint(msg *handler.Message) pgtype.Int8 {
	part := r.Fingerprint(msg)
	if part == nil {
		return pgtype.Int8{}
	}
	return pgtype.Int8{Int64: dedup.Fingerprint(msg.Type, part), Valid: true}
}

// check validates and hashes names. A message without a usable id is identified by its position, if
// Config.BadID allows that. Otherwise it gets a surrogate and a Rejection, and so becomes a dead letter.
func (r *Rules) check(msg *handler.Message, n Names) attempt.Identity {
	identity, origin := attempt.Identity{Fingerprint: n.fingerprint, Known: true}, &msg.Origin
	missing := n.err == nil && n.id == "" && r.ID == nil
	hasPosition := origin.Position != ""
	switch err := cmp.Or(n.err, dedup.CheckID(n.id)); {
	case err == nil:
		identity.ID = dedup.MessageID(n.id)
		identity.Text = msgrow.IDText(n.id, identity.ID)
		identity.FormerID = formerID(msg)
		identity.Variant = r.variantOf(msg, n.fingerprint)
		if msgrow.IsFetched(msg) { // its bytes differ from those of its webhook, and NULL turns the comparison off
			identity.Fingerprint, identity.Variant = pgtype.Int8{}, pgtype.Text{String: fetchedVariant, Valid: true}
		}
		if n.alias != "" && n.alias != n.id && dedup.CheckID(n.alias) == nil {
			identity.Alias = n.alias
		}

		// If the id's header occurs with several values, the id has only the first, and other messages may share
		// it. That does not concern an id from Config.ID.
		if header, values := repeatedID(msg); header != "" && r.ID == nil {
			identity.NoteRepeated(header, values)
		}

		// Earlier releases claimed such an event under its position.
		if isDashedEvent(msg) && hasPosition {
			identity.ByPosition = &attempt.Identity{ID: Surrogate(msg), Text: positionText(origin), Fingerprint: n.asArrived, Known: true}
		}
	case r.PositionIfUnusable && hasPosition:
		identity.ID, identity.Text = dedup.HashID([]byte("position"), []byte(origin.Transport), []byte(origin.Position)), positionText(origin)
	case r.PositionIfMissing && hasPosition && missing && !hasIDHeader(msg):
		// The producer has not even tried to send an id, so this policy too lets the message be handled. It is
		// claimed under its surrogate, because another process may make the same Kafka record a dead letter, and
		// both must claim the same id.
		identity.ID, identity.Text, identity.LacksID = Surrogate(msg), positionText(origin), true
	default:
		if missing {
			err = withIDAdvice(err, origin)
		}
		if n.err == nil && n.id == "" {
			err = cmp.Or(unreadableWebhook(msg), err)
		}
		identity.ID, identity.Surrogate = Surrogate(msg), true
		identity.Rejection = fmt.Errorf("%w: %w", result.ErrUnusableID, err)
	}

	// If the message has an unusable id and is also too large, the id is normally the reported reason. But with
	// Config.Shadow, the handler runs even for an unusable id. The size is then the reason, so that an
	// oversized message does not run.
	if size := len(msg.Payload); size > r.MaxPayload && (identity.Rejection == nil || r.Shadow) {
		identity.Rejection = fmt.Errorf("%w: %d bytes, limit %d", handler.ErrPayloadTooLarge, size, r.MaxPayload)
	}
	return identity
}

// WithUsableID returns msg, or a copy under its AliasID if its ID is unusable.
func WithUsableID(msg *handler.Message) *handler.Message {
	if msg.AliasID != "" && dedup.CheckID(msg.ID) != nil {
		return underAlias(msg)
	}
	return msg
}

// underAlias returns a copy of msg whose only id is its AliasID.
func underAlias(msg *handler.Message) *handler.Message {
	other := *msg
	other.ID, other.AliasID = msg.AliasID, ""
	return &other
}

// hasIDHeader reports whether the producer meant to send an id, even an empty one.
func hasIDHeader(msg *handler.Message) bool {
	_, ok := msg.Headers.First(handler.HeaderID)
	return ok
}

// unreadableWebhook returns an error if the message is a webhook whose JSON body cannot be parsed. That explains a
// missing id, because most presets read the id from the body.
func unreadableWebhook(msg *handler.Message) error {
	if msg.Origin.Transport != "webhook" || !strings.Contains(strings.ToLower(msg.ContentType), "json") {
		return nil
	}
	if err := json.Unmarshal(bytes.TrimPrefix(msg.Payload, []byte("\ufeff")), new(json.RawMessage)); err != nil {
		return fmt.Errorf("%w: the body is not valid JSON: %w", dedup.ErrBadID, err)
	}
	return nil
}

// withIDAdvice adds to err where a broker's message can carry its id.
func withIDAdvice(err error, origin *handler.Origin) error {
	switch origin.Transport {
	case "rabbitmq":
		return fmt.Errorf("%w: set the property message_id, the header message-id or Config.ID", err)
	case "sqs":
		return fmt.Errorf("%w: set the attribute message-id, Config.ID, or the source's UnwrapSNS, UnwrapEventBridge or FallBackToMessageID", err)
	case "nats":
		return fmt.Errorf("%w: set the header Nats-Msg-Id or message-id, Config.ID, or the source's FallBackToPosition", err)
	case "kafka":
		if origin.Position == "" {
			err = fmt.Errorf("%w, and the record has no position (the broker sends no topic ids, or your own loop sets none)", err)
		}
		return fmt.Errorf("%w: set the header message-id or Config.ID", err)
	}
	return err
}

func positionText(o *handler.Origin) pgtype.Text {
	return pgtype.Text{String: msgrow.Printable(o.Transport + " " + o.Position), Valid: true}
}

// Surrogate identifies a message without a usable id: by its position, or else
// by its topic and content. The result is stored, so its form must not change.
func Surrogate(msg *handler.Message) dedup.ID {
	o := &msg.Origin
	if o.Position != "" {
		return dedup.HashID([]byte("surrogate"), []byte(o.Transport), []byte(o.Position))
	}
	return dedup.HashID([]byte("surrogate"), []byte(o.Transport), []byte(o.Topic), []byte(msg.ID), msg.Payload)
}

// variantOf returns the [handler.Message.Variant] for the message's record. The fingerprints of two
// different variants are not compared. A custom fingerprint must always be compared, so its variant is NULL.
func (r *Rules) variantOf(msg *handler.Message, fingerprint pgtype.Int8) pgtype.Text {
	if msg.Variant == "" {
		return pgtype.Text{}
	}
	if custom := r.Fingerprint != nil && fingerprint != ownNames(msg).fingerprint; custom {
		return pgtype.Text{}
	}
	return pgtype.Text{String: msgrow.Printable(msg.Variant), Valid: true}
}
