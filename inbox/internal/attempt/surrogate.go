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
// from its position at the broker. Without a position, that id is a hash of its body, which different
// messages can share.
//
// The first such message takes the hash itself, as in earlier releases. Each later one takes a sibling:
// a random id with the same first bytes. One range of the index thus finds all letters with that body,
// even if a codec has encoded it.

// siblingPrefix is the number of bytes that siblings share. They are stored, so it must not change.
const siblingPrefix = 10

// SiblingID returns a new, random id for another message with the same surrogate id.
func SiblingID(surrogate dedup.ID) dedup.ID {
	_, _ = rand.Read(surrogate[siblingPrefix:]) // never fails
	return surrogate
}

// findLetter decides whether a surrogate id is taken by this very delivery, by a copy, or by another
// message. The first can happen after a COMMIT without an answer. The record looks the same in all three
// cases, so findLetter compares the dead letter.
func (r *Runner) findLetter(ctx context.Context, tx pgx.Tx, it *Item) (result.Result, error) {
	if letter := it.Plan.LetterInDoubt; letter != nil {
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

// countCopy reports whether a message whose surrogate id is taken is a copy, and counts it in its
// letter. A copy is acknowledged and not stored, so a wrong match would lose a message. Any difference
// therefore means that it is no copy, which costs at most one more dead letter.
func (r *Runner) countCopy(ctx context.Context, tx pgx.Tx, it *Item) (isCopy bool, err error) {
	msg := msgrow.AsReceived(it.Message)
	if msg.Origin.Position != "" {
		_, err := r.letters.Again(ctx, tx, r.consumer, it.ID)
		return true, err
	}
	storable := msgrow.Storable(msg.Type) && msgrow.Storable(msg.Origin.RoutingKey) && msgrow.Storable(msg.CorrelationID)
	if !msg.Origin.Redelivered || !storable {
		return false, nil
	}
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
