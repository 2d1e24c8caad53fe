package attempt

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/inbox/internal/result"
	"github.com/semel-go/semel/inbox/internal/stored"
)

// This file keeps a Kafka record from taking effect twice during a rolling deploy or after a rollback.
//
// If a CloudEvent has its id only in a "ce-" header, this release claims it under that id. Earlier
// releases, up to the one named schema18, do not read the header, and claim the event under its position: its
// topic, partition and offset. If one release handled the event and Kafka redelivered it to the other, the two
// claims would not conflict. So this release also looks up the position in processed_messages, and
// records it there. The text of that record is one of the prefixes below, followed by the message's own id.

const (
	// positionVariant marks the record of a position whose message is claimed under its own id.
	positionVariant = "position"

	// positionClaimed begins the text of the record that commits with the claim. An earlier release
	// takes a redelivery for a duplicate.
	positionClaimed = "position of "

	// positionReserved begins the text of the record that commits before a call. An earlier release would
	// repeat the call under another key. It reads this text as an alias (see alias.go), and writes a
	// dead letter instead.
	positionReserved = "alias of "
)

// needsReservation reports whether a call must wait for [Runner.reservePosition]. The record that commits
// with the claim is too late for a call inside the handler: a crash would leave the call without it.
func (it *Item) needsReservation() bool {
	// Shadow mode sets IgnoresLinks for a message that must run whatever is on record under its other ids.
	return it.ByPosition != nil && !it.reserved && !it.IgnoresLinks
}

// reservePosition commits the record of the position that precedes a call.
func (r *Runner) reservePosition(ctx context.Context, it *Item) result.Result {
	res := r.recordPosition(ctx, r.cfg.Pool, it, positionReserved, r.limits.Lock())
	it.reserved = !res.Stops()
	return res
}

// recordPosition records the message's position, unless an earlier release has already worked on this
// delivery. It returns
//
//   - the zero result if none has, so the attempt continues;
//   - Recorded if an earlier release has claimed the position, so the handler must not run;
//   - Repeat if the ledger has calls under the position. The item then has the position as its
//     identity, so that the next attempt finds those calls instead of sending them under new keys;
//   - a failure if a statement fails.
//
// If the result stops the attempt, the caller must roll its claim back. A nil lockTimeout keeps the
// limit of db.
func (r *Runner) recordPosition(ctx context.Context, db stored.DB, it *Item, textPrefix string, lockTimeout any) result.Result {
	position := it.ByPosition
	called, err := r.hasCalls(ctx, db, position.ID)
	if err != nil {
		return engineFailed(ctx, "read the calls of the message's position", err)
	}
	if called { // only under that identity do the calls keep their keys and results
		it.Identity = *position
		return result.Result{Kind: result.Repeat}
	}
	var seen dedup.Seen
	b := &pgx.Batch{}
	r.queuePosition(b, it, textPrefix, lockTimeout)
	r.claims.QueueSeen(b, r.consumer, position.ID, &seen)
	timed, cancel := context.WithTimeout(ctx, r.cfg.LockTimeout+r.cfg.StatementTimeout)
	defer cancel()
	if err := db.SendBatch(timed, b).Close(); err != nil {
		return result.Failure(ctx, result.ClaimFailed, fmt.Errorf("claim the message's position: %w", err))
	}
	if !seen.Found || seen.Variant == positionVariant { // no earlier release has claimed it, so the message's own id decides
		return result.Result{}
	}
	return result.Result{Kind: result.Recorded, Outcome: seen.Outcome, Differs: seen.Differs(position.Fingerprint)}
}

// recordPositionOfMismatch keeps an earlier release from running a message that is a dead letter under its own id.
func (r *Runner) recordPositionOfMismatch(ctx context.Context, tx pgx.Tx, it *Item) error {
	if it.ByPosition == nil {
		return nil
	}
	b := &pgx.Batch{}
	r.queuePosition(b, it, positionClaimed, nil)
	if err := r.send(ctx, tx, b); err != nil {
		return fmt.Errorf("record the position of a mismatch: %w", err)
	}
	return nil
}

func (r *Runner) queuePosition(b *pgx.Batch, it *Item, textPrefix string, lockTimeout any) {
	position := it.ByPosition
	b.Queue(r.sql("position_claim"), r.consumer, position.ID, position.Fingerprint, textPrefix+it.claimedName(), lockTimeout, positionVariant)
}
