package inbox

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox/internal/attempt"
	"github.com/semel-go/semel/inbox/internal/result"
	"github.com/semel-go/semel/internal/brokers/producers"
	"github.com/semel-go/semel/internal/msgrow"
)

// This file finds a message's identity: the id under which it is claimed, and the fingerprint of its
// content. Both come from the message, or from [Config.ID] and [Config.Fingerprint].
//
// An alias is a second id of the same message. A surrogate replaces an unusable id, so that the message
// can still be recorded. A position is the message's place in its broker, such as a Kafka offset.
//
// A structured CloudEvent has its attributes in the payload, and a source unwraps it. A dashed event has
// them in headers with the prefix "ce-" (identify_headers.go). For both, Message.Envelope is the message as
// it arrived.
//
// Some code here recognises the records and dead letters of earlier releases of Semel. A release is named
// after its schema version, such as schema7.

// names is a message's id and fingerprint before they are checked and hashed.
type names struct {
	id, alias   string
	fingerprint pgtype.Int8
	err         error // err is the failure of Config.ID or Config.Fingerprint.

	// asArrived is the fingerprint of a dashed event's Envelope. Earlier releases do not read its headers, and
	// record that fingerprint.
	asArrived pgtype.Int8
}

// needsUserCode reports whether Config.ID or Config.Fingerprint must run. A stored message needs neither,
// because its row has both results. For the exception, see [inflight.mayHaveNewID].
func (m *inflight) needsUserCode() bool {
	return m.Row == nil && (m.in.cfg.ID != nil || m.in.cfg.Fingerprint != nil)
}

// identity returns the identity under which the message is claimed, or a failure.
func (m *inflight) identity(ctx context.Context) (attempt.Identity, result.Result) {
	switch {
	case m.needsUserCode():
		return m.currentIdentity(ctx)
	case m.mayHaveNewID():
		return m.identityWithNewID(ctx)
	}
	return m.identityWithoutUserCode(), result.Result{}
}

// mayHaveNewID reports whether the message replays a dead letter, and might get another id today than the
// letter has. For example, Config.ID was set after the letter was written.
//
// If this process has no Config.ID, a letter with a usable id keeps that id. The process may be one that only
// calls [Inbox.Work], while the process that wrote the letter has a Config.ID. A timer always keeps its id,
// because Config.ID could give it the id of the message that set the timer.
func (m *inflight) mayHaveNewID() bool {
	if m.Replay == nil || m.Message.Origin.Transport == producers.Timer {
		return false
	}
	return m.in.cfg.ID != nil || m.Replay.Reason == dlq.BadID || m.Replay.MessageID == surrogateID(m.Replay.Message)
}

// identityWithNewID returns the identity of a replay. The replay runs under the letter's id. If a resent
// copy would get another id, the replay also claims that one, as NewID.
func (m *inflight) identityWithNewID(ctx context.Context) (attempt.Identity, result.Result) {
	current, res := m.currentIdentity(ctx)
	if res.Stops() {
		return attempt.Identity{}, res
	}
	identity := m.identityWithoutUserCode()
	switch {
	case attempt.MismatchID(current.ID, identity.Fingerprint.Int64) == identity.ID:
		// The letter's id was derived from the current id, because the message was a mismatch. So the current id
		// belongs to another message, and the replay must not claim it.
		identity.ReusedID = new(current.ID)
	case current.ID != m.Replay.MessageID && !current.Surrogate:
		identity.NewID = &attempt.NewID{ID: current.ID, Fingerprint: current.Fingerprint, Shadow: m.in.cfg.Shadow}
	}
	return identity, result.Result{}
}

// currentIdentity finds the identity that the config gives to the message, and may run user code for that.
func (m *inflight) currentIdentity(ctx context.Context) (attempt.Identity, result.Result) {
	found := names{id: m.Message.ID, fingerprint: pgtype.Int8{Valid: true}}
	res := m.Call(ctx, func(_ context.Context, _ pgx.Tx, msg *handler.Message) error { return m.in.cfg.findNames(msg, &found) }, nil, m.Message)
	switch {
	case ctx.Err() != nil:
		return attempt.Identity{}, stopped(context.Cause(ctx))
	case res.Kind == result.EngineFailed:
		return attempt.Identity{}, res
	case res.Abandoned: // the user's function is stuck and may still write to found, so found must not be read
		return m.in.identityOf(m.Message, names{id: m.Message.ID, err: res.Err}), result.Result{}
	}
	found.err = res.Err
	return m.in.identityOf(m.Message, found), result.Result{}
}

// identityWithoutUserCode returns the identity from the message's dead letter, its row or its own fields.
// It is safe for a message that may crash Config.ID or Config.Fingerprint. If the id would have to come from
// Config.ID, the message counts as one without a usable id.
func (m *inflight) identityWithoutUserCode() attempt.Identity {
	n := names{id: m.Message.ID}
	switch {
	case m.Replay != nil:
		e := entryOf(m.Replay)
		return attempt.Identity{ID: e.MessageID, Text: e.Text, Fingerprint: e.Fingerprint, ReusedID: reusedID(m.Replay), Known: true}
	case m.Row != nil:
		reused := attempt.FindReusedID(m.Message.ID, m.Row.ID, m.Row.Fingerprint)
		return attempt.Identity{ID: m.Row.ID, Text: textOf(m.Message, m.Row.ID), Fingerprint: m.Row.Fingerprint, ReusedID: reused, Known: true}
	case !m.needsUserCode():
		n = ownNames(m.Message)
	case m.in.cfg.ID != nil: // only a message that has crashed its process too often gets here, see crash.go
		n.err = result.ErrCrashed
	}
	return m.in.identityOf(m.Message, n)
}

// ownNames returns the names of a message when the config has no functions for them.
func ownNames(msg *handler.Message) names {
	content := msg.Stable // the part of the payload that is equal in all copies, if the source knows it
	if content == nil {
		content = msg.Payload
	}
	n := names{id: msg.ID, alias: msg.AliasID, fingerprint: pgtype.Int8{Int64: dedup.Fingerprint(msg.Type, content), Valid: true}}
	if isDashedEvent(msg) {
		n.asArrived = ownNames(msg.Envelope).fingerprint
	}
	return n
}

// findNames fills in n with Config.Fingerprint and Config.ID, where these are set. If one of them panics, n
// keeps the earlier results.
func (c *Config) findNames(msg *handler.Message, n *names) (err error) {
	msg = msgrow.AsReceived(msg) // Config.Key must not change an id or a fingerprint
	if c.Fingerprint == nil {
		*n = ownNames(msg)
	} else {
		n.fingerprint = c.customFingerprint(msg)
		if isDashedEvent(msg) {
			n.asArrived = c.customFingerprint(msg.Envelope)
		}
	}
	n.alias = msg.AliasID
	if c.ID == nil {
		return nil
	}
	if n.alias != "" {
		// Config.ID converts the alias like an id. If that fails, the message only loses its alias.
		n.alias, err = c.ID(underAlias(msg))
		if err != nil {
			n.alias = ""
		}
	}
	n.id, err = c.ID(msg)
	return err
}

// customFingerprint hashes the result of Config.Fingerprint. NULL turns the comparison off.
func (c *Config) customFingerprint(msg *handler.Message) pgtype.Int8 {
	part := c.Fingerprint(msg)
	if part == nil {
		return pgtype.Int8{}
	}
	return pgtype.Int8{Int64: dedup.Fingerprint(msg.Type, part), Valid: true}
}

// identityOf checks and hashes names. A message without a usable id is identified by its position, if
// [Config.BadID] allows that. Otherwise it gets a surrogate and a Rejection, and so becomes a dead letter.
// The results are stored, so their form must not change.
func (in *Inbox) identityOf(msg *handler.Message, n names) attempt.Identity {
	identity, origin := attempt.Identity{Fingerprint: n.fingerprint, Known: true}, &msg.Origin
	missing := n.err == nil && n.id == "" && in.cfg.ID == nil
	hasPosition := origin.Position != ""
	switch err := cmp.Or(n.err, dedup.CheckID(n.id)); {
	case err == nil:
		identity.ID = dedup.MessageID(n.id)
		identity.Text = dedup.Text(n.id, identity.ID)
		identity.FormerID = formerID(msg)
		identity.Variant = in.cfg.variantOf(msg, n.fingerprint)
		if n.alias != "" && n.alias != n.id && dedup.CheckID(n.alias) == nil {
			identity.Alias = n.alias
		}

		// If the id's header occurs with several values, the id has only the first, and other messages may share
		// it. That does not concern an id from Config.ID.
		if header, values := repeatedID(msg); header != "" && in.cfg.ID == nil {
			identity.NoteRepeated(header, values)
		}

		// Earlier releases claim such an event under its position: see internal/attempt/position.go.
		if isDashedEvent(msg) && hasPosition {
			identity.ByPosition = &attempt.Identity{ID: surrogateID(msg), Text: positionText(origin), Fingerprint: n.asArrived, Known: true}
		}
	case in.cfg.BadID == BadIDPosition && hasPosition:
		identity.ID, identity.Text = dedup.HashID([]byte("position"), []byte(origin.Transport), []byte(origin.Position)), positionText(origin)
	case in.cfg.BadID == BadIDDeadLetter && hasPosition && missing && !hasIDHeader(msg):
		// The producer has not even tried to send an id, so this policy too lets the message be handled. It is
		// claimed under its surrogate, because another process may make the same Kafka record a dead letter, and
		// both must claim the same id.
		identity.ID, identity.Text = surrogateID(msg), positionText(origin)
		in.logged.missingID.Do(func() {
			in.log().Warn("messages without an id are identified by position: resent copies and mirrored topics count as new messages",
				slog.String("topic", result.Printable(origin.Topic)))
		})
	default:
		if missing {
			err = withIDAdvice(err, origin)
		}
		identity.ID, identity.Surrogate = surrogateID(msg), true
		identity.Rejection = fmt.Errorf("%w: %w", result.ErrUnusableID, err)
	}

	// If the message has an unusable id and is also too large, the id is normally the reported reason. But with
	// [Config.Shadow], the handler runs even for an unusable id. The size is then the reason, so that an
	// oversized message does not run.
	if size := len(msg.Payload); size > in.cfg.MaxPayload && (identity.Rejection == nil || in.cfg.Shadow) {
		identity.Rejection = fmt.Errorf("%w: %d bytes, limit %d", handler.ErrPayloadTooLarge, size, in.cfg.MaxPayload)
	}
	return identity
}

// loggedID returns the id for a log line: the producer's id, or else the claimed one.
func (m *inflight) loggedID() string {
	if m.Message.ID == "" && m.Known {
		return m.ID.String()
	}
	return result.Printable(m.Message.ID)
}

// derivedID returns the readable result of Config.ID, for a message whose loggedID is only the hash of that
// result. Otherwise it returns "". That includes a stored message, whose row lacks the text.
func (m *inflight) derivedID() string {
	if m.in.cfg.ID == nil || m.Message.ID != "" || !m.Text.Valid {
		return ""
	}
	return result.Printable(m.Text.String)
}

// textOf is the readable id in the record of a stored or replayed message.
func textOf(msg *handler.Message, id dedup.ID) pgtype.Text {
	if dedup.CheckID(msg.ID) != nil {
		return pgtype.Text{}
	}
	return dedup.Text(msg.ID, id)
}

// withUsableID returns msg, or a copy under its AliasID if its ID is unusable.
func withUsableID(msg *handler.Message) *handler.Message {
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

// withIDAdvice adds to err where a broker's message can carry its id.
func withIDAdvice(err error, origin *handler.Origin) error {
	switch origin.Transport {
	case "rabbitmq":
		return fmt.Errorf("%w: set the property message_id, the header message-id or Config.ID", err)
	case "sqs":
		return fmt.Errorf("%w: set the attribute message-id, Config.ID, or the source's UnwrapSNS, UnwrapEventBridge or FallBackToMessageID", err)
	case "kafka":
		if origin.Position == "" {
			err = fmt.Errorf("%w, and the record has no position (the broker sends no topic ids, or your own loop sets none)", err)
		}
		return fmt.Errorf("%w: set the header message-id or Config.ID", err)
	}
	return err
}

func positionText(o *handler.Origin) pgtype.Text {
	return pgtype.Text{String: result.Printable(o.Transport + " " + o.Position), Valid: true}
}

// surrogateID identifies a message without a usable id: by its position, or else
// by its topic and content. The result is stored, so its form must not change.
func surrogateID(msg *handler.Message) dedup.ID {
	o := &msg.Origin
	if o.Position != "" {
		return dedup.HashID([]byte("surrogate"), []byte(o.Transport), []byte(o.Position))
	}
	return dedup.HashID([]byte("surrogate"), []byte(o.Transport), []byte(o.Topic), []byte(msg.ID), msg.Payload)
}

// formOf chooses the form in which the engine handles a CloudEvent. Other messages stay as they are.
//
// A consumer needs no id from the event if it has Config.ID, or if it has BadIDPosition and the event has a
// position. It then gets the event as it arrived, because its existing records and its code rely on that
// form. Otherwise it gets the event with its attributes read.
func (c *Config) formOf(msg *handler.Message) *handler.Message {
	byPosition := c.BadID == BadIDPosition && msg.Origin.Position != ""
	if c.ID != nil || byPosition {
		return cmp.Or(msg.Envelope, msg)
	}
	return asDashedEvent(msg)
}

// formerID returns the surrogate under which release schema7 makes a structured CloudEvent a dead letter,
// because that release does not unwrap it. It is zero for other messages.
func formerID(msg *handler.Message) dedup.ID {
	if msg.Envelope == nil || isDashedEvent(msg) {
		return dedup.ID{}
	}
	return surrogateID(&handler.Message{Origin: msg.Origin, Payload: msg.Envelope.Payload})
}

// unwrapped returns the message of a dead letter as a source would deliver it. That changes only a
// structured CloudEvent that is still in its envelope, as in the letters of release schema7.
func unwrapped(msg *handler.Message) *handler.Message {
	event := *msg
	event.ReadHeaders()
	if event.Envelope == nil {
		return msg
	}
	event.Key, event.Envelope = msg.Key, msg // its row has that key
	return &event
}

// variantOf returns the [handler.Message.Variant] for the message's record. The fingerprints of two
// different variants are not compared. A custom fingerprint must always be compared, so its variant is NULL.
func (c *Config) variantOf(msg *handler.Message, fingerprint pgtype.Int8) pgtype.Text {
	if msg.Variant == "" {
		return pgtype.Text{}
	}
	if custom := c.Fingerprint != nil && fingerprint != ownNames(msg).fingerprint; custom {
		return pgtype.Text{}
	}
	return pgtype.Text{String: result.Printable(msg.Variant), Valid: true}
}
