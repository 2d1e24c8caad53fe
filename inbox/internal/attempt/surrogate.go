package attempt

import (
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/handler"
	"github.com/semel-go/semel/inbox/internal/result"
	"github.com/semel-go/semel/internal/msgrow"
)

// A message without a usable id becomes a dead letter under a surrogate id, which the engine derives
// from the message's position at the broker. Without a position, that id is a hash of the body, which
// different messages can share.
//
// The first such message takes the hash itself, as in earlier releases. Each later one takes a sibling:
// a random id with the same first bytes. One range of the index thus finds all letters with that body,
// even if a codec has encoded the stored bodies.

// siblingPrefix is the number of bytes that siblings share. The ids of existing dead letters were
// made with this number, so it must not change.
const siblingPrefix = 10

// SiblingID returns a new, random id for another message with the same surrogate id.
func SiblingID(surrogate dedup.ID) dedup.ID {
	_, _ = rand.Read(surrogate[siblingPrefix:]) // never fails
	return surrogate
}

// HasCrashedUnidentified reports whether id has an open dead letter with the reason crashed, which the engine
// wrote without running Config.ID and Config.Fingerprint.
func (r *Runner) HasCrashedUnidentified(ctx context.Context, id dedup.ID) (bool, result.Result) {
	var found bool
	b := &pgx.Batch{}
	b.Queue(r.sql("has_crashed_letter"), r.consumer, id).QueryRow(func(row pgx.Row) error { return row.Scan(&found) })
	if err := r.send(ctx, r.cfg.Pool, b); err != nil {
		return false, result.Failure(ctx, result.EngineFailed, fmt.Errorf("look for the message's dead letter: %w", err))
	}
	return found, result.Result{}
}

// findLetter decides whether a surrogate id is taken by this very delivery, by a copy, or by another
// message. The first can happen after a COMMIT without an answer. The id's row in processed_messages
// looks the same in all three cases, so findLetter compares the dead letter.
func (r *Runner) findLetter(ctx context.Context, tx pgx.Tx, it *Item) (result.Result, error) {
	if letter := it.Plan.LetterInDoubt; letter != nil { // the letter that such a COMMIT may have written
		var isWritten bool
		row := tx.QueryRow(ctx, r.sql("has_letter"), letter.ID, r.consumer, it.ID, letter.FirstFailedAt, letter.LastFailedAt)
		if err := row.Scan(&isWritten); err != nil {
			return result.Result{}, fmt.Errorf("look for the message's dead letter: %w", err)
		}
		if isWritten {
			return result.Result{Kind: result.Committed, Outcome: handler.Dead, Letter: letter}, nil
		}
	}
	if isCopy, err := r.countCopy(ctx, tx, it); !isCopy || err != nil {
		return result.Result{Kind: result.Distinct}, err
	}
	return result.Result{Kind: result.Committed, Outcome: handler.Duplicate}, nil
}

// countCopy reports whether a message whose surrogate id is taken is a copy, and if so raises the count
// of the existing dead letter. A copy is acknowledged and not stored, so a wrong match would lose a message.
// Any difference therefore means that the message is no copy, which costs at most one more dead letter.
func (r *Runner) countCopy(ctx context.Context, tx pgx.Tx, it *Item) (isCopy bool, err error) {
	msg := msgrow.AsReceived(it.Message)
	if msg.Origin.Position != "" {
		// A position belongs to one message, so the id alone proves a copy, even if the letter is gone.
		// Again raises the letter's count. Its first result only says whether the letter still exists.
		_, err := r.letters.Again(ctx, tx, r.consumer, it.ID)
		return true, err
	}

	// The id proves only an equal body, which a producer may send twice on purpose. So a copy must be marked
	// as redelivered by the broker, and match a letter in its other fields too. A field with NUL or invalid
	// UTF-8 cannot be compared, because PostgreSQL refuses it as text.
	storable := msgrow.Storable(msg.Type) && msgrow.Storable(msg.Origin.RoutingKey) && msgrow.Storable(msg.CorrelationID)
	if !msg.Origin.Redelivered || !storable {
		return false, nil
	}

	// The letter may have any sibling id, so the statement searches from the lowest to the highest.
	first, last := it.ID, it.ID
	clear(first[siblingPrefix:])
	copy(last[siblingPrefix:], bytes.Repeat([]byte{0xff}, len(last)))
	names, values := lastingHeaders(it.Message)
	tag, err := tx.Exec(ctx, r.sql("count_redelivery"), r.consumer, first, last, msg.Type, msg.Key, msg.Origin.RoutingKey, msg.CorrelationID,
		names, values, deliveryCounters(), msg.Origin.Partition, msg.Origin.Offset)
	if err != nil {
		return false, fmt.Errorf("count a redelivery in its dead letter: %w", err)
	}
	return tag.RowsAffected() > 0, nil
}

// deliveryCounters names the headers that RabbitMQ's quorum queues change between two deliveries.
func deliveryCounters() []string { return []string{"x-delivery-count", "x-acquired-count"} }

// lastingHeaders returns the headers that all deliveries of a message share, in their stored form.
func lastingHeaders(msg *handler.Message) (names []string, values [][]byte) {
	for _, h := range msg.Headers {
		if !msgrow.IsOfDelivery(h) && !slices.Contains(deliveryCounters(), h.Name) {
			names, values = append(names, h.Name), append(values, h.Value)
		}
	}
	return new(msgrow.Alterations).Texts("header_names", names), values
}
