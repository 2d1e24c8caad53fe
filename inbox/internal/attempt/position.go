package attempt

import (
	"context"

	"github.com/jackc/pgx/v5"

	"github.com/semel-go/semel/dedup"
	"github.com/semel-go/semel/inbox/internal/result"
	"github.com/semel-go/semel/internal/tables/stored"
)

// This file keeps a Kafka record from taking effect again after an upgrade.
//
// If a CloudEvent has its id only in a "ce-" header, the engine claims it under that id. But a database
// can hold the record and calls of such an event under its position: its topic, partition and offset. Kafka
// may deliver that event again, so the engine also looks under the position.
//
// A read is enough, because no running process writes that form.

// positionVariant marks a record under the position of a message that was claimed under its own id.
// It says nothing about that message's outcome.
const positionVariant = "position"

// checkPosition looks for earlier work on this delivery under the message's position. It returns
//
//   - the zero result if there is none, so the attempt continues;
//   - Recorded if a message was claimed under the position, so the handler must not run;
//   - Repeat if the ledger has calls under the position. The item then has the position as its
//     identity, so that the next attempt finds those calls instead of sending them under new keys;
//   - a failure if a statement fails.
//
// If the result stops the attempt, the caller must roll its claim back.
func (r *Runner) checkPosition(ctx context.Context, db stored.DB, it *Item) result.Result {
	position := it.ByPosition
	if position == nil {
		return result.Result{}
	}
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
	r.claims.QueueSeen(b, r.consumer, position.ID, &seen)
	if err := r.send(ctx, db, b); err != nil {
		return engineFailed(ctx, "read the record of the message's position", err)
	}
	if !seen.Found || seen.Variant == positionVariant || seen.AliasOf != "" { // the message's own id decides
		return result.Result{}
	}
	return result.Result{Kind: result.Recorded, Outcome: seen.Outcome, Differs: seen.Differs(position.Fingerprint)}
}
