// Package route writes the outbox event that tells a broker of a dead letter.
package route

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/dlq"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox/internal/result"
	"github.com/semel-go/semel/internal/brokers/relayhint"
	"github.com/semel-go/semel/internal/msgrow"
	"github.com/semel-go/semel/internal/postgres/sqlstate"
	"github.com/semel-go/semel/outbox"
	"github.com/semel-go/semel/schema"
)

// typeOfDead is the type of the event of a message that has no usable one.
const typeOfDead = "dead-letter"

// maxRoutedPayload leaves room for the message's headers and for Semel's, which count towards the event's size.
const maxRoutedPayload = outbox.MaxPayload - 2*maxRoutedHeaders

// Route is the destination of the events of dead letters. It is safe for concurrent use.
type Route struct {
	// Name is the aggregate type of the events. If it is empty, no event is written.
	Name    string
	Events  outbox.Writer
	Timeout time.Duration
}

// Write writes the event of a dead letter in the letter's transaction. If refused is
// set, the database rejected the full event, and Write writes a reduced one.
//
// received is the message as it arrived, of which the letter may have only a part. If it
// is the event of a dead letter itself, Write writes nothing. The new event could reach
// the same consumer and die again, without end.
//
// No content can block the letter: the event omits unusable parts and reports that in a
// header.
func (r Route) Write(ctx context.Context, tx pgx.Tx, received *handler.Message, letter *dlq.Letter, refused error) error {
	if r.Name == "" || relayhint.IsDeadLetter(received) {
		return nil
	}

	// The outbox fills an event's fields from the [handler.Cause] in ctx. A caller of Process may have passed
	// one, but that is not the cause of this event.
	ctx, cancel := context.WithTimeout(handler.WithCause(ctx, nil), r.Timeout)
	defer cancel()
	original := *letter
	original.Message = msgrow.AsReceived(letter.Message) // a key from Config.Key means nothing to other consumers
	event := letterEvent(r.Name, &original, refused)

	// Other processes may write dead letters of the same key at the same time. With the lock, their events are
	// published in the order of their commits.
	if len(original.Message.Key) > 0 {
		if err := outbox.Lock(ctx, tx, event.AggregateType, event.AggregateID); err != nil {
			return err
		}
	}
	if err := r.Events.Write(ctx, tx, event); err != nil {
		return &result.EventError{Err: err}
	}
	return nil
}

// letterEvent is the original message with a new id and headers that describe its
// failure. By the new id, a reader can tell that the event was published twice. By the original id, in a
// header, it can tell that the same message has failed again.
func letterEvent(route string, letter *dlq.Letter, refused error) outbox.Event {
	msg := *letter.Message
	var changes []string
	changed := func(format string, args ...any) { changes = append(changes, fmt.Sprintf(format, args...)) }
	switch size := len(msg.Payload); {
	case refused != nil:
		changed("payload of %d bytes and %d headers left out, because the database refused them in the outbox: %s", size, len(msg.Headers), refused)
		msg.Payload, msg.Headers = []byte{}, nil
	case size > maxRoutedPayload:
		changed("payload of %d bytes left out: an event holds at most %d with its headers", size, outbox.MaxPayload)
		msg.Payload = []byte{} // not nil, which is a tombstone
	}
	kept, unusable := sendable(msg.Headers)
	if unusable > 0 {
		changed("%d headers left out: their names are empty, not text, or over %d bytes", unusable, outbox.MaxName)
	}
	if trace, altered := msgrow.Trace(kept); altered {
		kept = append(slices.DeleteFunc(kept, msgrow.IsTrace), trace...)
		changed("invalid or oversized trace context left out")
	}
	kept, omitted := boundHeaders(kept)
	msg.Headers = kept
	if omitted > 0 {
		changed("%d headers left out: an event inherits at most %d bytes of headers", omitted, maxRoutedHeaders)
	}

	// Further headers keep a key or a type that had to be replaced, and list the changes.
	var more handler.Headers
	add := func(name string, value []byte) { more = append(more, handler.Header{Name: name, Value: value}) }
	key := keyOf(letter)
	if key != string(msg.Key) {
		add(dlq.HeaderOriginalKey, msg.Key)
	}
	typ := firstUsable(msg.Type, typeOfDead)
	if typ != msg.Type {
		add(dlq.HeaderOriginalType, []byte(msg.Type))
	}
	if len(changes) > 0 {
		add(dlq.HeaderAltered, []byte(strings.Join(changes, "; ")))
	}
	conversation := cmp.Or(msg.CorrelationID, msg.ID) // without a correlation id, the message began the conversation
	routed := *letter
	routed.Message = &msg
	return outbox.Event{
		AggregateType: route,
		AggregateID:   key,
		Type:          typ,
		Version:       msg.Version,
		Payload:       msg.Payload,
		ContentType:   firstUsable(msg.ContentType),
		OccurredAt:    occurredAt(&msg),
		CorrelationID: firstUsable(conversation),
		CausationID:   firstUsable(msg.CausationID),
		Source:        firstUsable(msg.Source),
		Headers:       routed.WriteHeaders(more...),
	}
}

// keyOf returns the event's aggregate id: the message's key, or a substitute if that key is missing or
// unusable. Letters of one key get the same result.
func keyOf(letter *dlq.Letter) string {
	msg := letter.Message
	switch {
	case Usable(string(msg.Key)):
		return string(msg.Key)
	case len(msg.Key) > 0:
		return uuid.UUID(dedup.HashID([]byte("key"), msg.Key)).String()
	case Usable(msg.ID):
		return msg.ID
	default:
		return uuid.UUID(letter.MessageID).String()
	}
}

// sendable returns the headers that an event can have, and how many it cannot.
func sendable(headers handler.Headers) (kept handler.Headers, unusable int) {
	for _, h := range headers {
		switch {
		case !Usable(h.Name):
			unusable++
		case h.Name == outbox.HeaderAttempt: // it counts attempts to publish the original
		default:
			kept = append(kept, h)
		}
	}
	return kept, unusable
}

// occurredAt returns the best known time of the message's event.
func occurredAt(msg *handler.Message) time.Time {
	for _, t := range [...]time.Time{msg.OccurredAt, msg.Origin.Time} {
		if year := t.UTC().Year(); !t.IsZero() && year >= 0 && year <= 9999 {
			return t
		}
	}
	return time.Time{}
}

// Usable reports whether a text from outside can stand in an event.
func Usable(text string) bool {
	return strings.TrimSpace(text) != "" && len(text) <= outbox.MaxName && msgrow.Storable(text)
}

func firstUsable(texts ...string) string {
	for _, text := range texts {
		if Usable(text) {
			return text
		}
	}
	return ""
}

// errNotWritten rolls back the transaction of Check.
var errNotWritten = errors.New("not to be committed")

// Check verifies at start that events can be written. It writes one and rolls back.
func (r Route) Check(ctx context.Context, db schema.DB) error {
	if r.Name == "" {
		return nil
	}
	err := pgx.BeginFunc(ctx, db, func(tx pgx.Tx) error {
		event := letterEvent(r.Name, &dlq.Letter{Message: &handler.Message{}}, nil)
		if err := r.Events.Write(handler.WithCause(ctx, nil), tx, event); err != nil {
			return err
		}
		return errNotWritten
	})
	if errors.Is(err, errNotWritten) {
		return nil
	}
	const doing = "write a test event for DeadLetterRoute"
	switch sqlstate.Of(err) {
	case sqlstate.Forbidden:
		return fmt.Errorf("%s: %w: %w: apply the application grants from semel migrate grants", doing, schema.ErrForbidden, err)
	case sqlstate.NoTable:
		return fmt.Errorf("%s: %w: run semel migrate up", doing, err)
	}
	return fmt.Errorf("%s: %w", doing, err)
}
